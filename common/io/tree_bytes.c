#include "common/io/tree_bytes.h"

#include <dirent.h>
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

static uint64_t entry_bytes(int parent, const char *name, dev_t device, unsigned depth) /* NOLINT(misc-no-recursion) */
{
    struct stat file;
    if (fstatat(parent, name, &file, AT_SYMLINK_NOFOLLOW) != 0 || file.st_nlink == 0) {
        return 0;
    }
    uint64_t bytes = (uint64_t)file.st_blocks * STAT_BLOCK_BYTES;
    if (!S_ISDIR(file.st_mode)) {
        return bytes / file.st_nlink;
    }
    DIR *folder = depth < DEPTH_MAX && file.st_dev == device ? folder_open(parent, name) : NULL;
    if (folder == NULL) {
        return 0;
    }
    for (const struct dirent *entry = readdir(folder); entry != NULL; entry = readdir(folder)) {
        bytes += entry->d_name[0] != '.' ? entry_bytes(dirfd(folder), entry->d_name, device, depth + 1) : 0;
    }
    (void)closedir(folder);
    return bytes;
}

uint64_t tree_bytes(int parent, const char *name)
{
    struct stat root;
    return fstat(parent, &root) == 0 ? entry_bytes(parent, name, root.st_dev, 0) : 0;
}
