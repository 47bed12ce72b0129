/*
 * mount_place - where a directory lies within its own file system.
 *
 * The place of /mnt/d1 is "/" while a disk is mounted there, and "/mnt/d1" while none is. Unlike a comparison of device numbers, this
 * also holds behind the bind mounts of containers and systemd.
 */
#ifndef SERVER_SUPERVISOR_MOUNT_PLACE_H
#define SERVER_SUPERVISOR_MOUNT_PLACE_H

#include <stdbool.h>
#include <stdio.h>

/* `path` is absolute and has no links. The caller frees the result; NULL: the place is unknown. */
char *mount_place_of(const char *path);
/* The same, from a table in the format of /proc/self/mountinfo. */
char *mount_place_in(FILE *table, const char *path);

/* Whether /etc/fstab names a mount point at or above the path where nothing is mounted. */
bool mount_is_missing(const char *path);

#endif
