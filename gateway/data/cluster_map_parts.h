/*
 * cluster_map_parts - what the files of cluster_map share; nobody else includes it.
 *
 * Whoever wants to know something takes the view of the moment, looks, and gives it back. New views are made beside it, without a
 * lock, and exchanged for it.
 */
#ifndef GATEWAY_DATA_CLUSTER_MAP_PARTS_H
#define GATEWAY_DATA_CLUSTER_MAP_PARTS_H

#include "common/base/list.h"
#include "common/base/sharded_lock.h"
#include "common/base/spin_lock.h"
#include "gateway/data/cluster_map_durability.h"
#include "gateway/data/cluster_map_links.h"
#include "gateway/data/group_offer.h"
#include "gateway/data/map_view.h"

/* Written by cluster_map_links.c. */
struct node_link {
    _Atomic enum link_condition condition; /* that of `health` */
    _Atomic uint64_t round_trip_ns;        /* likewise */
    atomic_bool is_watched, is_probed, is_local, is_near;
    struct spin_lock lock; /* guards the rest */
    struct link_health health;
    bool is_refused; /* it refuses connections, as during a restart, which earns no period of avoidance */
};

/* Nodes are added, and never leave. */
struct cluster_map_node {
    struct cluster_map_node *next;
    struct node_id id;
    _Atomic(struct rpc_channel *) channel; /* the map's local one until it is set */
    bool is_set;                           /* under the lock */
    bool asked; /* a question is under way; under the lock */
    struct node_link link;
};

struct cluster_map {
    struct cluster_map_config config;
    _Atomic(struct cluster_map_node *) nodes; /* a list that only grows, at its head */
    _Atomic uint64_t health;                  /* a sum over the states that were told of disks */
    _Atomic uint64_t disk_returns;
    _Atomic uint64_t fill;                    /* counts the changes of their free bytes */
    _Atomic uint64_t groups_compared;         /* by placements that drawing did not settle */
    _Atomic enum durability rule;
    atomic_bool nodes_read_runs, nodes_read_parts;
    atomic_int watched_links;
    _Atomic uint64_t watch_due_ns;
    _Atomic uint64_t avoids_disks_until_ns; /* the latest disk_health.avoided_until_ns */

    struct sharded_lock view_lock;
    struct map_view *view; /* the newest; has a reference of ours */

    struct spin_lock lock; /* guards everything to the blank line; held for a few steps, never for a loop over disks or groups */
    struct id_table node_index;
    struct list refresh_waits; /* for a query that has not begun yet */
    bool refreshing;
    struct list quiet_waits; /* for the end of refresh and questions */
    unsigned pending;        /* questions and weighings under way */
    bool ending;             /* no further questions */

    struct task refresh_task; /* on the executor */
    struct meta_op op;
    struct list answer_waits;  /* for that op */
    uint64_t refresh_revision; /* of the view when the query began */
};

/* The newest view, with a reference for the caller: map_view_unref(). */
struct map_view *cluster_map_view(struct cluster_map *map);
/* Makes `next` the newest view if `last` still is; false: somebody else was quicker. Takes the caller's references to both. */
bool cluster_map_exchange(struct cluster_map *map, struct map_view *last, struct map_view *next);

/* Takes shards whenever it answers and has space. */
static inline bool cluster_map_disk_belongs(const struct map_view_disk *disk)
{
    return disk->in_map && disk->node_takes && disk->map_state == META_DISK_IN && disk_health_serves(disk->health);
}
/* Takes shards, as long as it has space. */
bool cluster_map_disk_takes(const struct map_view_disk *disk, uint64_t now_ns);
void cluster_map_shard_fill(struct cluster_map *map, const struct map_view *view, const struct map_view_group *group, uint8_t position,
                            uint64_t now_ns, struct cluster_map_shard *ret);

/* cluster_map_nodes.c: how the disk's node is reached; NULL: unknown. */
struct rpc_channel *cluster_map_disk_channel(struct cluster_map *map, const struct map_view_disk *disk);
/* Sets the links of a view that nobody else sees yet. */
void cluster_map_links_set(struct cluster_map *map, struct map_view *view);

/* Asks whether the node is there, unless a question is under way. The answer to a routine question is followed by a small probe. */
void cluster_map_node_ask(struct cluster_map *map, struct cluster_map_node *node, bool is_routine);

/* cluster_map_links.c: how such a question ended. */
void cluster_map_link_answered(struct cluster_map *map, struct cluster_map_node *node, uint64_t transit_ns, bool is_routine);
void cluster_map_link_refused(struct cluster_map *map, struct cluster_map_node *node);

/* cluster_map_durability.c. `class` may be NULL. */
struct durability_goal cluster_map_class_goal(struct cluster_map *map, const struct map_view *view, const struct map_view_class *class);
struct durability_goal cluster_map_group_goal(struct cluster_map *map, const struct map_view *view, const struct map_view_group *group);

/* cluster_map_choose.c. The parameters and errors are those of cluster_map_place(). */
struct group_wish {
    struct extent_id id;
    uint8_t k, m, width, medium;
};
struct group_choice {
    const struct map_view_group *group;
    struct group_offer offer;
};
MUST_CHECK enum errc cluster_map_choose(struct cluster_map *map, struct map_view *view, const struct offer_terms *terms,
                                        const struct group_wish *wish, struct group_choice *ret);
/* cluster_map_place.c: cluster_map_place() with the given `avoid` and the terms of a rewrite. It fills in the others. */
MUST_CHECK enum errc cluster_map_place_on_terms(struct cluster_map *map, const struct group_wish *wish, struct offer_terms terms,
                                                struct cluster_map_placement *ret);

/* cluster_map_weigh.c. A large class is weighed later, on the map's executor. */
void cluster_map_weigh(struct cluster_map *map, struct map_view *view, struct map_view_class *class);
void cluster_map_weigh_if_due(struct cluster_map *map, struct map_view *view, struct map_view_class *class, uint64_t now_ns);
/* They are recent, and no disk was told to have changed its state since. */
bool cluster_map_weights_hold(struct cluster_map *map, const struct map_view_class *class, uint64_t now_ns);

/* cluster_map_refresh.c. Under the lock: takes those who wait for quiet, if there is any now; then, without it: wakes them. */
void cluster_map_quiet_take(struct cluster_map *map, struct list *ret_waits);
void cluster_map_waits_end(struct list *waits, enum errc status);
/* Around work that cluster_map_quiesce() must wait for. False: the map is ending, and the work must not begin. */
bool cluster_map_pending_begin(struct cluster_map *map);
void cluster_map_pending_end(struct cluster_map *map);

#endif
