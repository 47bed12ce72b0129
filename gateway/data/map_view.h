/*
 * map_view - disks and placement groups as one answer of the metadata (META_QRY_CLUSTER) has them, indexed for reads and writes.
 *
 * A view never changes once others can see it, except for the weights of its groups, and is counted: whoever has a reference may loop over
 * it without a lock. The next answer makes another view. What is known of a disk's health goes on from view to view (disk_health.h).
 */
#ifndef GATEWAY_DATA_MAP_VIEW_H
#define GATEWAY_DATA_MAP_VIEW_H

#include "common/base/id_table.h"
#include "common/cluster/durability.h"
#include "common/messages/metadata_messages.h"
#include "gateway/data/disk_health.h"

struct map_view_disk {
    struct disk_id id;
    struct disk_health *health;    /* shared with other views; changes */
    struct cluster_map_node *link; /* how its node is reached: set by the cluster_map, which owns it. NULL if it was never in a map */
    uint8_t map_state;             /* enum meta_disk_state */
    uint8_t medium;                /* enum medium */
    bool in_map;                   /* of this answer; others were in an earlier one, or a node told of them */
    bool node_takes;               /* its node is neither drained nor in maintenance */
    bool node_leaves;              /* drained or removed */
    struct spread_place place;     /* its failure domains, by numbers that hold in this view */
    uint32_t group_count;          /* groups that share its space: writable ones that it is a primary of */
    uint32_t sibling;              /* 1 + the index of its node's next disk, or 0 */
    struct node_id node;
    uint64_t bytes; /* its size, as the map has it */
    const char *path;
};

struct map_view_group {
    uint32_t id;
    uint8_t disk_count;
    bool writable;
    uint8_t class_k, class_m; /* 0+0: of every class, until the planner has given it one (an earlier `cairn server` made it) */
    uint8_t medium;
    uint8_t of_primaries;  /* enum durability of an extent that has all primaries */
    uint64_t primary;      /* bits: where extents stand while all is well */
    const uint32_t *disks; /* indexes of the view's disks, by position */
};

/* Written by cluster_map_weigh.c, in place. A draw from a mixture of old and new slots does no harm, because its group is checked. */
struct map_view_weights {
    _Atomic uint64_t *slots; /* group_weights.h; one for each group of the class */
    _Atomic uint64_t made_ns;
    _Atomic uint64_t health, fill;                   /* those of the cluster_map at that time */
    _Atomic uint32_t draw_count;                     /* since then, up to a limit */
    _Atomic unsigned best_grade;                     /* of any group; only groups of this grade have a weight */
    _Atomic unsigned most_with_away, most_with_full; /* the width of any group, if those counted too */
    atomic_bool is_made, is_busy;
};

/* The groups of one code and medium. */
struct map_view_class {
    uint8_t k, m, medium;
    enum durability of_layout;
    uint32_t group_count;
    const struct map_view_group *groups; /* sorted by id */
    struct map_view_weights weights;
};

struct map_view_group_index {
    uint32_t id, index;
};

struct map_view_pair {
    bool is_all; /* the layout has exactly these two storage nodes */
    struct node_id nodes[2];
};

struct map_view {
    _Atomic uint32_t references;
    uint32_t groups_left_out; /* of the answer, because they have no disks */
    uint64_t revision;
    uint64_t layout_digest; /* of the answer's map_copy; 0 if it has none */
    unsigned disk_count, group_count, class_count;
    struct map_view_disk *disks; /* the items of disk_table */
    struct id_table disk_table;
    struct map_view_pair pair;

    struct map_view *owner;        /* of the rest, with a reference; NULL: this view */
    struct map_view_group *groups; /* class after class */
    struct map_view_group_index *groups_by_id;
    struct map_view_class *classes;
    uint32_t *positions;
    struct id_table nodes;
    struct arena paths;
};

/* All three give a view with one reference. */
struct map_view *map_view_create(void); /* of nothing, revision 0 */
/* The answer's. Disks that only `last` has stay known. */
struct map_view *map_view_next(const struct map_view *last, const struct meta_cluster_reply *reply);
/* `last` with one more disk, which is in no map. */
struct map_view *map_view_add(struct map_view *last, struct disk_id disk);
struct map_view *map_view_ref(struct map_view *view);
void map_view_unref(struct map_view *view);

/* All give NULL if there is none. */
const struct map_view_disk *map_view_disk(const struct map_view *view, struct disk_id id);
const struct map_view_group *map_view_group(const struct map_view *view, uint32_t id);
struct map_view_class *map_view_class(const struct map_view *view, unsigned k, unsigned m, uint8_t medium);
/* The disks that the answer lists for a node. */
const struct map_view_disk *map_view_first_of_node(const struct map_view *view, struct node_id node);
const struct map_view_disk *map_view_next_of_node(const struct map_view *view, const struct map_view_disk *disk);

void map_view_places(const struct map_view *view, const struct map_view_group *group, struct spread_place ret_places[GROUP_DISKS_MAX]);

static inline bool map_view_is_primary(const struct map_view_group *group, unsigned position)
{
    return (group->primary >> position & 1) != 0;
}

/* It is meant to hold shards, although it may be offline or in maintenance now. */
static inline bool map_view_is_in_layout(const struct map_view_disk *disk)
{
    return disk->in_map && !disk->node_leaves && (disk->map_state == META_DISK_IN || disk->map_state == META_DISK_OUT);
}

#endif
