/*
 * dir_spare - `cairn server` restores redundancy by itself once a disk has been offline for --repair-wait: on an empty directory of its
 * command line if there is one, else on its other disks if there are enough of them. Under topology_lock.
 */
#ifndef SERVER_CLUSTER_DISKS_DIR_SPARE_H
#define SERVER_CLUSTER_DISKS_DIR_SPARE_H

#include <stdbool.h>

struct server;

/* Also takes back a disk that was given up and has returned. `at_once`: without the wait. Returns how many disks changed. */
unsigned dir_spare_look(struct server *server, bool at_once);

#endif
