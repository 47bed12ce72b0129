/* cluster_map_roster - the disks of a cluster map at one moment, for the metadata backup, which uses no placement groups. Thread: any. */
#ifndef GATEWAY_DATA_CLUSTER_MAP_ROSTER_H
#define GATEWAY_DATA_CLUSTER_MAP_ROSTER_H

#include "common/cluster/durability.h"
#include "gateway/data/cluster_map.h"

/* From the least to the most useful. */
enum roster_standing {
    ROSTER_LEAVING,   /* it is being drained */
    ROSTER_OFFLINE,   /* and not yet marked as failed */
    ROSTER_READ_ONLY, /* for example, in maintenance */
    ROSTER_FULL,
    ROSTER_DOUBTFUL, /* writable, but slow or recently failing */
    ROSTER_GOOD,
};

struct roster_disk {
    struct disk_id id;
    struct rpc_channel *channel; /* NULL only if it is offline */
    struct spread_place place;
    enum roster_standing standing;
};

struct map_roster {
    struct roster_disk *disks; /* without those that are removed or lost. Free it with mem_free() */
    unsigned count;
    struct scheme strongest; /* the fewest data shards and the most parity shards of any class; k is 0 if there are no groups */
    uint64_t capacity_bytes;
};

struct map_roster cluster_map_roster(struct cluster_map *map);

#endif
