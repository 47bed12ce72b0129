/* dir_pool - names the pool or device behind a directory. Nothing else may conclude that from st_dev. Thread: any that may block. */
#ifndef COMMON_IO_DIR_POOL_H
#define COMMON_IO_DIR_POOL_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#define DIR_POOL_NAME_BYTES 288 /* a ZFS pool's name has up to 255 */
#define DIR_POOL_TYPE_BYTES 32

/* The names are unique on one host, until it restarts. */
struct dir_pool {
    char space[DIR_POOL_NAME_BYTES];  /* equal for directories that share their free space */
    char device[DIR_POOL_NAME_BYTES]; /* equal for directories that fail together */
    char type[DIR_POOL_TYPE_BYTES];   /* as in the table of mounts; empty if that has no row for it */
    char qgroup[DIR_POOL_NAME_BYTES]; /* btrfs: the subvolume's folder in sysfs, which exists while quotas are enabled */
    uint64_t volume;                  /* st_dev, which differs between the subvolumes or datasets of a pool */
    bool may_hide_limit;              /* there may be a quota that neither statfs() nor `qgroup` shows */
};

/* What the kernel says about a directory. */
struct dir_pool_clues {
    uint64_t volume, block_count;
    char btrfs_uuid[37]; /* empty on other file systems */
    uint64_t btrfs_subvolume;
    const char *sysfs;
    FILE *mounts; /* in the format of /proc/self/mountinfo; may be NULL */
};

/* False if the directory cannot be opened. */
bool dir_pool_find(const char *path, struct dir_pool *ret);
void dir_pool_deduce(const struct dir_pool_clues *clues, struct dir_pool *ret);
/* The folder in sysfs of the one disk behind any partitions and mappings, or else of the device that joins several. NULL: none. Gives. */
char *dir_pool_disk_folder(const char *sysfs, uint64_t volume);

#endif
