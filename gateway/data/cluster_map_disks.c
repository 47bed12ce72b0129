#include "gateway/data/cluster_map_disks.h"

#include "common/base/mem.h"

struct cluster_map_disk *cluster_map_disks_copy(struct cluster_map *map, unsigned *ret_count)
{
    struct cluster_map_disk *disks = NULL;
    unsigned capacity;
    *ret_count = cluster_map_disks(map, NULL, 0);
    do { /* the map may grow meanwhile */
        capacity = *ret_count + 1;
        disks = mem_realloc(disks, capacity * sizeof(*disks));
        *ret_count = cluster_map_disks(map, disks, capacity);
    } while (*ret_count > capacity);
    return disks;
}
