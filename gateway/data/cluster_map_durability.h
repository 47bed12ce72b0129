/*
 * cluster_map_durability - applies common/cluster/durability.h to the cluster map as this process knows it.
 *
 * A class's layout is the set of disks of its medium that are not drained or removed. Disks that are offline or marked as failed still
 * belong to it, so no fault lowers what a write must survive. Thread: any.
 */
#ifndef GATEWAY_DATA_CLUSTER_MAP_DURABILITY_H
#define GATEWAY_DATA_CLUSTER_MAP_DURABILITY_H

#include "common/cluster/durability.h"
#include "gateway/data/cluster_map.h"

/* A placement group at one moment. The masks are by position. */
struct group_site {
    uint8_t disk_count;
    struct spread_place places[GROUP_DISKS_MAX];
    uint64_t primary;
    uint64_t usable;
    uint64_t roomy; /* usable, and not low on space */
    uint64_t full;
    uint64_t expected; /* offline or in maintenance, and not marked as failed */
    struct durability_goal goal;
    bool counts_machines;
};

/* The cluster's setting: what a write must survive, if its class can. It is DURABILITY_NODE at first. */
void cluster_map_set_rule(struct cluster_map *map, enum durability rule);
enum durability cluster_map_rule(struct cluster_map *map);

static inline bool cluster_map_counts_machines(struct cluster_map *map)
{
    return cluster_map_rule(map) >= DURABILITY_NODE;
}

struct durability_goal cluster_map_goal(struct cluster_map *map, struct scheme class, uint8_t medium);
/* What an extent survives with these of its shards (bits by index). A shard whose position has another disk than in `where` is lost. */
enum durability cluster_map_durability(struct cluster_map *map, const struct extent *extent, const struct cluster_map_shard *where,
                                       uint32_t shards);
/* False if the group is unknown. */
bool cluster_map_site(struct cluster_map *map, uint32_t group, struct group_site *ret);
/* The positions of these shards (bits by index) that a group of `disk_count` disks has. */
uint64_t extent_positions(const struct extent *extent, uint32_t shards, unsigned disk_count);
/* Whether a node or zone that the goal is to survive holds more than m of the extent's shards, missing ones included. */
bool extent_is_crowded(const struct extent *extent, const struct spread_place *places, unsigned disk_count, struct durability_goal goal);

#endif
