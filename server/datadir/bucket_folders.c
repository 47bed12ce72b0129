#include "server/datadir/bucket_folders.h"

#include "server/config/default_things.h"
#include "server/datadir/system_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static bool is_enabled;

void bucket_folders_enable(void)
{
    is_enabled = true;
}

/* The names in docs/formats/data-dir.md, with any extension. */
static bool is_reserved(const char *name)
{
    static const char *const stems[] = { "credentials",    "disk",  "index",    "lock",        "machine", "metadata",
                                         "metadata-moved", "probe", "segments", "self-signed", "voter" };
    const size_t len = strcspn(name, ".");
    for (size_t i = 0; i < sizeof(stems) / sizeof(stems[0]); i++) {
        if (strlen(stems[i]) == len && strncmp(name, stems[i], len) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_empty(DIR *folder)
{
    for (;;) {
        errno = 0;
        const struct dirent *entry = readdir(folder);
        if (entry == NULL) {
            return errno == 0;
        }
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 && !system_files_include(dirfd(folder), entry->d_name)) {
            return false;
        }
    }
}

/* A mount point is more likely a disk whose parent was named by mistake. */
static bool shares_device(int dir, int folder)
{
    struct stat outer, inner;
    return fstat(dir, &outer) == 0 && fstat(folder, &inner) == 0 && outer.st_dev == inner.st_dev;
}

bool bucket_folders_include(int dir, const char *name)
{
    if (!is_enabled || !default_bucket_name_fits(name) || is_reserved(name)) {
        return false;
    }
    const int fd = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    DIR *folder = fdopendir(fd);
    if (folder == NULL) {
        (void)close(fd);
        return false;
    }
    const bool is_bucket = shares_device(dir, fd) && is_empty(folder);
    (void)closedir(folder);
    return is_bucket;
}

void bucket_folders_walk(const char *dir, void (*on_folder)(void *data, const char *name), void *data)
{
    DIR *listing = is_enabled ? opendir(dir) : NULL;
    if (listing == NULL) {
        return;
    }
    for (const struct dirent *entry = readdir(listing); entry != NULL; entry = readdir(listing)) {
        if (bucket_folders_include(dirfd(listing), entry->d_name)) {
            on_folder(data, entry->d_name);
        }
    }
    (void)closedir(listing);
}
