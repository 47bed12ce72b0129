/*
 * cluster_map_parts - what the files of cluster_map share; nobody else includes it.
 *
 * Whoever wants to know something takes the view of the moment, looks, and gives it back. New views are made beside it, without a
 * lock, and exchanged for it.
 */
#ifndef GATEWAY_DATA_CLUSTER_MAP_PARTS_H
#define GATEWAY_DATA_CLUSTER_MAP_PARTS_H

#include "common/base/list.h"
#include "common/base/spin_lock.h"
#include "gateway/data/cluster_map.h"
#include "gateway/data/map_view.h"

/* Nodes are added, and never leave. */
struct cluster_map_node {
    struct cluster_map_node *next;
    struct node_id id;
    _Atomic(struct rpc_channel *) channel;
    bool asked; /* a question is under way; under the lock */
};

struct cluster_map {
    struct cluster_map_config config;
    _Atomic(struct cluster_map_node *) nodes; /* a list that only grows, at its head */

    struct spin_lock lock; /* guards everything to the blank line; held for a few steps, never for a loop over disks or groups */
    struct map_view *view; /* the newest; has a reference of ours */
    struct list refresh_waits;
    bool refreshing;
    struct list quiet_waits; /* for the end of refresh and questions */
    unsigned questions;      /* under way */
    bool ending;             /* no further questions */

    struct task refresh_task; /* on the executor */
    struct meta_op op;
    struct arena arena;
};

/* The newest view, with a reference for the caller: map_view_unref(). */
struct map_view *cluster_map_view(struct cluster_map *map);
/* Makes `next` the newest view if `last` still is; false: somebody else was quicker. Takes the caller's references to both. */
bool cluster_map_exchange(struct cluster_map *map, struct map_view *last, struct map_view *next);

/* Takes shards whenever it answers and has space. */
bool cluster_map_disk_belongs(const struct map_view_disk *disk);
/* Takes shards, as long as it has space. */
bool cluster_map_disk_takes(const struct map_view_disk *disk, uint64_t now_ns);
void cluster_map_shard_fill(struct cluster_map *map, const struct map_view *view, const struct map_view_group *group, uint8_t position,
                            uint64_t now_ns, struct cluster_map_shard *ret);

/* cluster_map_nodes.c: how the disk's node is reached; NULL: unknown. */
struct rpc_channel *cluster_map_disk_channel(struct cluster_map *map, const struct map_view_disk *disk);

/* cluster_map_refresh.c. Under the lock: takes those who wait for quiet, if there is any now; then, without it: wakes them. */
void cluster_map_quiet_take(struct cluster_map *map, struct list *ret_waits);
void cluster_map_waits_end(struct list *waits, enum errc status);

#endif
