/* disk_room - estimates how many more bytes of objects fit on a set of disks. Thread: any. */
#ifndef GATEWAY_REQUEST_DISK_ROOM_H
#define GATEWAY_REQUEST_DISK_ROOM_H

#include "gateway/data/cluster_map.h"

#define DISK_ROOM_RESERVE_DIVISOR 20 /* a disk keeps 5% free */

/*
 * For the scheme k+m on the map's writable disks of this medium. False: there are some, but none has reported its space yet.
 * A cluster's gateway does not know file systems, so there the directories that share one each count with all of its space.
 */
MUST_CHECK bool disk_room_of_map(struct cluster_map *map, unsigned k, unsigned m, uint8_t medium, uint64_t *ret_bytes);
/* For the scheme k+m on disks that each have this many bytes left. Sorts `rooms`. */
uint64_t disk_room_of_scheme(uint64_t *rooms, size_t count, unsigned k, unsigned m);

#endif
