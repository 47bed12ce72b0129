/* cluster_map_disks - a list of all disks of a cluster map, however many there are, and which of them are slow. Thread: any. */
#ifndef GATEWAY_DATA_CLUSTER_MAP_DISKS_H
#define GATEWAY_DATA_CLUSTER_MAP_DISKS_H

#include "gateway/data/cluster_map.h"

/* The list is complete and of one revision. Free it with mem_free(). */
struct cluster_map_disk *cluster_map_disks_copy(struct cluster_map *map, unsigned *ret_count);
/* Its node has just called the disk slow. For a while, writes treat it like one behind a slow link. */
void cluster_map_disk_slow(struct cluster_map *map, struct disk_id id);
/* How many disks report the same space as this one, itself included. It is 1 unless it has been set, which only a single server does. */
unsigned cluster_map_disk_sharers(struct cluster_map *map, struct disk_id id);
void cluster_map_disk_sharers_set(struct cluster_map *map, struct disk_id id, unsigned count);

#endif
