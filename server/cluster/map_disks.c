#include "server/cluster/map_disks.h"

#include "common/base/mem.h"

struct cluster_map_disk *map_disks_copy(struct cluster_map *map, unsigned *ret_count)
{
    struct cluster_map_disk *disks = NULL;
    unsigned room;
    *ret_count = cluster_map_disks(map, NULL, 0);
    do { /* the map may grow between two calls */
        room = *ret_count + 1;
        disks = mem_realloc(disks, room * sizeof(*disks));
        *ret_count = cluster_map_disks(map, disks, room);
    } while (*ret_count > room);
    return disks;
}
