/* map_disks - a copy of the disks in this process's map, for pages that show them all. Thread: any. */
#ifndef SERVER_CLUSTER_MAP_DISKS_H
#define SERVER_CLUSTER_MAP_DISKS_H

#include "gateway/data/cluster_map.h"

/* The caller frees the result with mem_free(). */
struct cluster_map_disk *map_disks_copy(struct cluster_map *map, unsigned *ret_count);

#endif
