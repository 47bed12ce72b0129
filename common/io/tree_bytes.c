#include "common/io/tree_bytes.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define DEPTH_MAX        7
#define STAT_BLOCK_BYTES 512

/* A new access time would be a write. Only the folder's owner may prevent it. */
static DIR *folder_open(int parent, const char *name)
{
    const int flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
    int fd = openat(parent, name, flags | O_NOATIME);
    if (fd < 0) {
        fd = openat(parent, name, flags);
    }
    DIR *folder = fd >= 0 ? fdopendir(fd) : NULL;
    if (folder == NULL && fd >= 0) {
        (void)close(fd);
    }
    return folder;
}

/* Files are deleted meanwhile, and lost+found belongs to root. Any other error leaves the sum unknown. */
static bool may_skip(int error)
{
    return error == ENOENT || error == EACCES;
}

static bool entry_add(int parent, const char *name, dev_t device, unsigned depth, uint64_t *sum_bytes) /* NOLINT(misc-no-recursion) */
{
    struct stat file;
    if (fstatat(parent, name, &file, AT_SYMLINK_NOFOLLOW) != 0) {
        return may_skip(errno);
    }
    const uint64_t bytes = (uint64_t)file.st_blocks * STAT_BLOCK_BYTES;
    if (!S_ISDIR(file.st_mode)) {
        *sum_bytes += file.st_nlink > 0 ? bytes / file.st_nlink : 0;
        return true;
    }
    if (depth >= DEPTH_MAX || file.st_dev != device) {
        return true;
    }
    DIR *folder = folder_open(parent, name);
    if (folder == NULL) {
        return may_skip(errno);
    }
    *sum_bytes += bytes;
    bool is_known = true;
    for (const struct dirent *entry = readdir(folder); entry != NULL; entry = readdir(folder)) {
        is_known &= entry->d_name[0] == '.' || entry_add(dirfd(folder), entry->d_name, device, depth + 1, sum_bytes);
    }
    (void)closedir(folder);
    return is_known;
}

bool tree_bytes_add(int parent, const char *name, uint64_t *sum_bytes)
{
    struct stat root;
    return fstat(parent, &root) == 0 && entry_add(parent, name, root.st_dev, 0, sum_bytes);
}
