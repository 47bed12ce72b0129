#include "tools/cli/objects/local_file.h"

#include "common/base/env.h"
#include "common/base/mem.h"
#include "tools/cli/objects/object_url.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#define FOLDER_FLAGS (O_PATH | O_DIRECTORY | O_CLOEXEC)
#define ACL_NAME     "system.posix_acl_access"

static bool is_standard_output(const char *path)
{
    return strcmp(path, "-") == 0 || strcmp(path, "/dev/stdout") == 0 || strcmp(path, "/dev/fd/1") == 0;
}

/* The shell has opened such a file, perhaps for appending, so it must not be replaced. */
static bool is_descriptor(const char *path)
{
    const struct slice folder = slice_of(path, (size_t)(object_key_last_name(path) - path));
    return strcmp(path, "/dev/stderr") == 0 || slice_equal_str(folder, "/dev/fd/") || slice_equal_str(folder, "/proc/self/fd/");
}

bool local_path_is_stream(const char *path)
{
    struct stat status;
    if (is_standard_output(path)) {
        return true;
    }
    return stat(path, &status) == 0 && !S_ISDIR(status.st_mode) && (!S_ISREG(status.st_mode) || is_descriptor(path));
}

/* Replaces *fd by the descriptor of its subfolder. */
static enum errc folder_enter(int *fd, const char *name, int flags, struct error *e)
{
    int inner = openat(*fd, name, FOLDER_FLAGS | flags);
    if (inner < 0 && errno == ENOENT && (mkdirat(*fd, name, 0777) == 0 || errno == EEXIST)) {
        inner = openat(*fd, name, FOLDER_FLAGS | flags);
    }
    if (inner < 0 && errno == ENOTDIR) {
        return error_set(e, ERRC_EXISTS, "'%.100s' is a file or a symbolic link, not a folder", name);
    }
    if (inner < 0) {
        return error_set_sys(e, errno, "cannot create the folder '%.100s'", name);
    }
    (void)close(*fd);
    *fd = inner;
    return ERRC_OK;
}

static enum errc folders_enter(int start_fd, struct slice path, int flags, int *ret_fd, struct error *e)
{
    *ret_fd = openat(start_fd, slice_starts(path, slice_str("/")) ? "/" : ".", FOLDER_FLAGS);
    if (*ret_fd < 0) {
        return error_set_sys(e, errno, "cannot open the folder");
    }
    char *names = mem_strndup((const char *)path.data, path.len), *rest = NULL;
    enum errc rc = ERRC_OK;
    for (const char *name = strtok_r(names, "/", &rest); name != NULL && rc == ERRC_OK; name = strtok_r(NULL, "/", &rest)) {
        rc = folder_enter(ret_fd, name, flags, e);
    }
    mem_free(names);
    if (rc != ERRC_OK) {
        (void)close(*ret_fd);
        *ret_fd = -1;
    }
    return rc;
}

enum errc local_folder_open(const char *path, int *ret_fd, struct error *e)
{
    return folders_enter(AT_FDCWD, slice_str(path), 0, ret_fd, e);
}

static bool acl_is_absent(int number)
{
    return number == ENODATA || number == ENOTSUP;
}

/* Gives the temporary file the ACL of the file that it replaces, or none if that has none. */
static bool acl_copy(const struct local_file *file)
{
    const int old_fd = openat(file->folder_fd, file->name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (old_fd < 0) {
        return false;
    }
    uint8_t acl[XATTR_SIZE_MAX];
    const ssize_t len = fgetxattr(old_fd, ACL_NAME, acl, sizeof(acl));
    const bool has_none = len < 0 && acl_is_absent(errno);
    (void)close(old_fd);
    if (has_none) {
        return fremovexattr(file->fd, ACL_NAME) == 0 || acl_is_absent(errno);
    }
    return len >= 0 && fsetxattr(file->fd, ACL_NAME, acl, (size_t)len, 0) == 0;
}

/* The group's bits are also the mask of the ACL. With another group or ACL they would apply to other people. */
static void permissions_copy(const struct local_file *file, const struct stat *old)
{
    const bool keeps_group = fchown(file->fd, old->st_uid, old->st_gid) == 0 || fchown(file->fd, (uid_t)-1, old->st_gid) == 0;
    const mode_t kept_bits = keeps_group && acl_copy(file) ? 0777 : 0707;
    (void)fchmod(file->fd, old->st_mode & kept_bits); /* some file systems have no permissions */
}

static enum errc temporary_create(struct local_file *file, const char *name, struct error *e)
{
    struct stat old;
    const bool replaces = fstatat(file->folder_fd, name, &old, AT_SYMLINK_NOFOLLOW) == 0;
    if (!replaces && errno != ENOENT) {
        return error_set_sys(e, errno, "cannot create '%.100s'", name);
    }
    if (replaces && !S_ISREG(old.st_mode)) {
        return error_set(e, ERRC_EXISTS, "'%.100s' is a folder, a symbolic link or a special file, and was not replaced", name);
    }
    if (replaces && file->keeps_existing) {
        return error_set(e, ERRC_EXISTS, COPY_EXISTS_TEXT);
    }
    uint64_t random;
    env_random(env_real(), &random, sizeof(random));
    file->name = mem_strdup(name);
    file->temporary_name = mem_format(".cairn-%016" PRIx64 ".part", random);
    file->fd = openat(file->folder_fd, file->temporary_name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, replaces ? 0600 : 0666);
    if (file->fd < 0) {
        return error_set_sys(e, errno, "cannot create '%.100s'", name);
    }
    if (replaces) {
        permissions_copy(file, &old);
    }
    return ERRC_OK;
}

static enum errc path_create(struct local_file *file, int start_fd, const char *path, int flags, struct error *e)
{
    const char *name = object_key_last_name(path);
    const enum errc rc = folders_enter(start_fd, slice_of(path, (size_t)(name - path)), flags, &file->folder_fd, e);
    return rc == ERRC_OK && name[0] != '\0' ? temporary_create(file, name, e) : rc;
}

enum errc local_file_open(struct local_file *file, const char *path, struct error *e)
{
    if (local_path_is_stream(path)) {
        const int append = is_descriptor(path) ? O_APPEND : 0;
        file->fd = is_standard_output(path) ? dup(STDOUT_FILENO) : open(path, O_WRONLY | O_CLOEXEC | append);
        return file->fd >= 0 ? ERRC_OK : error_set_sys(e, errno, "cannot open '%.100s'", path);
    }
    char *resolved = realpath(path, NULL);
    const enum errc rc = path_create(file, AT_FDCWD, resolved != NULL ? resolved : path, 0, e);
    free(resolved);
    return rc;
}

enum errc local_file_open_below(struct local_file *file, int root_fd, const char *key, struct error *e)
{
    if (!object_key_is_safe_path(key)) {
        return error_set(e, ERRC_DENIED, "the key is not a safe path: copy this object alone, and give it a file name");
    }
    return path_create(file, root_fd, key, O_NOFOLLOW, e);
}

enum errc local_file_write(struct local_file *file, struct slice bytes, struct error *e)
{
    while (bytes.len > 0) {
        const ssize_t written = write(file->fd, bytes.data, bytes.len);
        if (written >= 0) {
            bytes = slice_skip(bytes, (size_t)written);
        } else if (errno == EAGAIN) { /* an inherited pipe may be non-blocking */
            (void)poll(&(struct pollfd){ .fd = file->fd, .events = POLLOUT }, 1, -1);
        } else if (errno != EINTR) {
            return error_set_sys(e, errno, "cannot write the copy");
        }
    }
    return ERRC_OK;
}

/* Returns 0, or -1 with errno. */
static int final_name_give(const struct local_file *file)
{
    const unsigned flags = file->keeps_existing ? RENAME_NOREPLACE : 0;
    const int result = renameat2(file->folder_fd, file->temporary_name, file->folder_fd, file->name, flags);
    if (result == 0 || errno != EINVAL || flags == 0) {
        return result;
    }
    if (linkat(file->folder_fd, file->temporary_name, file->folder_fd, file->name, 0) != 0) { /* NFS lacks the flag */
        return -1;
    }
    return unlinkat(file->folder_fd, file->temporary_name, 0);
}

enum errc local_file_commit(struct local_file *file, struct error *e)
{
    if (file->temporary_name == NULL) {
        return ERRC_OK;
    }
    if (fsync(file->fd) != 0 || final_name_give(file) != 0) {
        return errno == EEXIST ? error_set(e, ERRC_EXISTS, COPY_EXISTS_TEXT) : error_set_sys(e, errno, "cannot save '%.100s'", file->name);
    }
    mem_free(file->temporary_name);
    file->temporary_name = NULL;
    return ERRC_OK;
}

/* Replaces *fd by its parent. False at the top of the file system, or below a folder that cannot be read and so was not made by us. */
static bool folder_leave(int *fd)
{
    struct stat inner, outer;
    const int parent = openat(*fd, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (parent < 0) {
        return false;
    }
    const bool is_higher =
        fstat(*fd, &inner) == 0 && fstat(parent, &outer) == 0 && inner.st_dev == outer.st_dev && inner.st_ino != outer.st_ino;
    (void)close(*fd);
    *fd = parent;
    return is_higher;
}

/* Another worker may just have created any of the folders. */
enum errc local_file_sync_name(const struct local_file *file, struct error *e)
{
    int fd = openat(file->folder_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return error_set_sys(e, errno, "it was copied, but its folder cannot be opened to sync it");
    }
    enum errc rc = ERRC_OK;
    do {
        if (fsync(fd) != 0 && errno != EINVAL) { /* some file systems cannot sync a folder */
            rc = error_set_sys(e, errno, "it was copied, but its folder cannot be synced");
        }
    } while (rc == ERRC_OK && folder_leave(&fd));
    (void)close(fd);
    return rc;
}

void local_file_close(struct local_file *file)
{
    if (file->fd >= 0 && file->temporary_name != NULL) {
        (void)unlinkat(file->folder_fd, file->temporary_name, 0);
    }
    if (file->fd >= 0) {
        (void)close(file->fd);
    }
    if (file->folder_fd >= 0) {
        (void)close(file->folder_fd);
    }
    mem_free(file->name);
    mem_free(file->temporary_name);
}
