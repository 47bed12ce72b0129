/*
 * cluster_map_rewrite - places and judges the shards of data that is stored already. Thread: any.
 *
 * A client's write takes a narrower scheme rather than fail. A rewrite frees the shards that it replaces, so it can wait instead.
 */
#ifndef GATEWAY_DATA_CLUSTER_MAP_REWRITE_H
#define GATEWAY_DATA_CLUSTER_MAP_REWRITE_H

#include "common/base/scheme.h"
#include "gateway/data/cluster_map.h"

struct rewrite_wish {
    struct extent_id id;
    uint8_t k, m, width, medium; /* as for cluster_map_place(), like the next two */
    const struct disk_id *avoid;
    unsigned avoid_count;
    uint64_t stored_bytes;
    bool may_use_low_disks; /* it is a repair, or frees more than it takes. Other work leaves DISK_LOW_PERCENT to clients */
    bool counts_absent_disks; /* asks what would fit if all offline disks, and nodes in maintenance, were back. Never for a write */
};

/* The placement has all the parity that is asked for. Otherwise NO_SPACE if more room would help, or else UNAVAILABLE. */
MUST_CHECK enum errc cluster_map_place_rewrite(struct cluster_map *map, const struct rewrite_wish *wish, struct cluster_map_placement *ret);
/* The same for a new extent that versions move to. It must also survive all that its class can, such as the loss of a machine. */
MUST_CHECK enum errc cluster_map_place_move(struct cluster_map *map, const struct rewrite_wish *wish, struct cluster_map_placement *ret);
/* As cluster_map_place_rewrite(), for the whole scheme that the extent is marked for. */
MUST_CHECK enum errc cluster_map_place_upgrade(struct cluster_map *map, const struct extent *extent, bool is_repair,
                                               struct cluster_map_placement *ret);
/* These shards (bits by index) are about to be written. They count against the room of their disks until the nodes have reported them. */
void cluster_map_rewrite_begins(struct cluster_map *map, const struct extent *extent, uint32_t shards);
/* rewrite_is_safe() by this map. False if it does not know a group. */
bool cluster_map_rewrite_is_safe(struct cluster_map *map, const struct extent *before, const struct extent *after, struct scheme class);
/* Whether a disk that takes data is low on space, or within a twentieth of that: a repack needs some room to work in. */
bool cluster_map_is_short_of_space(struct cluster_map *map);

#endif
