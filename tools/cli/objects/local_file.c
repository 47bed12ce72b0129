#include "tools/cli/objects/local_file.h"

#include "common/base/env.h"
#include "common/base/mem.h"
#include "tools/cli/objects/object_url.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define FOLDER_FLAGS (O_PATH | O_DIRECTORY | O_CLOEXEC)

static bool is_standard_output(const char *path)
{
    return strcmp(path, "-") == 0 || strcmp(path, "/dev/stdout") == 0;
}

bool local_path_is_stream(const char *path)
{
    struct stat status;
    return is_standard_output(path) || (stat(path, &status) == 0 && !S_ISREG(status.st_mode) && !S_ISDIR(status.st_mode));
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
    uint64_t random;
    env_random(env_real(), &random, sizeof(random));
    file->name = mem_strdup(name);
    file->temporary_name = mem_format(".cairn-%016" PRIx64 ".part", random);
    file->fd = openat(file->folder_fd, file->temporary_name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, replaces ? 0600 : 0666);
    if (file->fd < 0) {
        return error_set_sys(e, errno, "cannot create '%.100s'", name);
    }
    if (replaces) { /* the group's permissions must not pass to another group */
        const bool keeps_group = fchown(file->fd, old.st_uid, old.st_gid) == 0 || fchown(file->fd, (uid_t)-1, old.st_gid) == 0;
        (void)fchmod(file->fd, old.st_mode & (keeps_group ? 0777 : 0707)); /* some file systems have no permissions */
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
        file->fd = is_standard_output(path) ? dup(STDOUT_FILENO) : open(path, O_WRONLY | O_CLOEXEC);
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

enum errc local_file_commit(struct local_file *file, struct error *e)
{
    if (file->temporary_name == NULL) {
        return ERRC_OK;
    }
    if (fsync(file->fd) != 0 || renameat(file->folder_fd, file->temporary_name, file->folder_fd, file->name) != 0) {
        return error_set_sys(e, errno, "cannot save '%.100s'", file->name);
    }
    mem_free(file->temporary_name);
    file->temporary_name = NULL;
    return ERRC_OK;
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
