/*
 * mount_place - where a directory lies within its own file system.
 *
 * The place of /mnt/d1 is "/" while a disk is mounted there, and "/mnt/d1" while none is. Unlike a comparison of device numbers, this
 * also holds behind the bind mounts of containers and systemd. Only tables are read, so a disk that hangs does not block these calls.
 */
#ifndef SERVER_DATADIR_MOUNT_PLACE_H
#define SERVER_DATADIR_MOUNT_PLACE_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

struct mount_place {
    bool is_known;          /* false: the table of mounts cannot be read */
    bool is_whole_disk;     /* the place is "/" */
    bool is_on_system_disk; /* its file system is the one at "/" */
    bool awaits_fstab;      /* /etc/fstab names a mount point at or above it where nothing is mounted */
    uint32_t checksum;      /* the CRC32C of the place */
    unsigned long mount_id; /* differs after another file system has been mounted there */
};

/* `path` is absolute and has no links. It need not exist. */
struct mount_place mount_place_of(const char *path);
/* The same without awaits_fstab, from a table in the format of /proc/self/mountinfo. */
struct mount_place mount_place_in(FILE *table, const char *path);

#endif
