/*
 * layout - which disks the placement groups are made of, planned from a list of disks.
 *
 * A group of class k+m has k+m primary positions, where its extents are written while all is well, and spares, which
 * take over where primaries cannot be written. All extents of a group so stand on one set of disks as a rule: the sets
 * are few (copysets: losing several disks at once is unlikely to hit all of one), but every disk is in several, so that many
 * disks help to rebuild it. Rules:
 *   - primaries of a group keep the caps of spread.h that all disks which take data allow: never more than m in one
 *     failure domain where that can be, one for each domain where there are enough;
 *   - a disk is primary in as many groups as its share of all bytes asks for, as far as the caps let it;
 *   - a plan begins with the groups as they are and changes as few primaries as it can: first those of disks that leave and
 *     those that break a cap, then as many as disks with too few lack;
 *   - the number of primaries decides whether a disk gives or takes one, and the bytes in the groups decide which. So writing and
 *     deleting data never causes a move, and a new disk gets its share of the data although old groups are fuller than young ones;
 *   - then groups are added, until disks are primary in layout_disk_groups() of each class on average;
 *   - a class with a medium treats the disks of other media as if they were leaving;
 *   - spares first give a group domains that it has not, then more disks of the ones it has; they hold nothing yet, so
 *     adding them moves nothing.
 * Positions are never given to another disk while extents may stand in them: a disk that comes into a group gets a new one,
 * and the old one stays, as a spare or as one that is being emptied. Once its disk has left and the caller says that it is
 * empty, the next disk gets it.
 * Groups without a class are left as they are.
 *
 * Pure functions, but they allocate: no clock, no randomness; equal input, equal plan.
 */
#ifndef COMMON_CLUSTER_LAYOUT_H
#define COMMON_CLUSTER_LAYOUT_H

#include "common/base/error.h"
#include "common/base/extent.h"
#include "common/cluster/placement.h"
#include "common/cluster/spread.h"

#define LAYOUT_DISK_GROUPS 8
#define LAYOUT_GROUPS_MAX  262144 /* of all classes, from LEVEL_LARGE */

enum layout_standing {
    LAYOUT_TAKES = 1, /* IN: holds data and takes more */
    LAYOUT_KEEPS,     /* maintenance, or not heard of: keeps its places, takes no new ones */
    LAYOUT_LEAVES,    /* draining or removed: its places go to others */
};

struct layout_disk {
    struct disk_id id;
    struct node_id node;
    struct slice zone, rack;   /* empty: all such disks are in one */
    uint64_t bytes;            /* its weight */
    uint8_t standing;          /* enum layout_standing */
    uint8_t medium;            /* enum medium */
};

struct layout_class {
    uint8_t k, m, medium;
};

struct layout_group {
    uint32_t id;               /* 0: a new one, the caller numbers it */
    uint32_t epoch;            /* as the caller gave it */
    uint8_t class_k, class_m;  /* 0+0: without class */
    uint8_t medium;            /* enum medium; part of the class */
    uint8_t count;             /* positions */
    uint16_t disks[PLACEMENT_GROUP_DISKS_MAX]; /* indices of the plan's disks */
    uint64_t primary;          /* bits of positions */
    uint64_t occupied;         /* positions where extents stand or may stand */
    uint64_t bytes;            /* of its extents, roughly; 0 in all groups of a class: they count as equally full */
    bool changed;              /* by the plan: to be put */
    bool taken;                /* `writable` of the record */
};

/* An array on the heap, which a plan may enlarge. The owner frees `at`. */
struct layout_groups {
    struct layout_group *at;
    unsigned count;
};

/* What every process of the cluster can hold. Removed disks and nodes count while a group names them. */
struct layout_limits {
    unsigned disks, nodes;
    unsigned groups, class_groups;
};

struct layout_input {
    const struct layout_disk *disks;
    unsigned disk_count;
    const struct layout_class *classes;
    unsigned class_count;
    struct layout_limits limits;
};

struct layout_report {
    unsigned classes_without;  /* classes wider than there are disks: no group */
    unsigned groups_new, groups_changed;
    unsigned primaries;        /* of all groups of a class */
    unsigned moved;            /* primaries that were on another disk before */
    unsigned moved_min;        /* fewest with which every disk could get its share and leaving ones none */
    unsigned over, under;      /* primaries above and below the shares (rounded away from them) that stay so */
    uint64_t steps;            /* candidates that were examined: the work done, independent of the machine */
};

/* Which failure domain rules a group's primaries keep. */
struct layout_score {
    uint16_t most[SPREAD_LEVELS];    /* shards in one domain */
    uint8_t exposed;           /* bit by level: losing one domain loses more than m; only where there are several */
    uint8_t falls_short;       /* bit by level: more in one domain than the disks at hand ask for: degraded placement */
};

struct layout_limits layout_limits(unsigned level);
/* LAYOUT_DISK_GROUPS, and up to twice as many if the class is wider than six. Writers even out the disks by weighting the groups, which
 * works only where groups outnumber disks. */
unsigned layout_disk_groups(struct layout_class class);
bool layout_group_is_of(const struct layout_group *group, struct layout_class class);
/*
 * Changes `groups` to the plan. They keep their order, and new ones are appended.
 *
 * Errors  LIMIT   more disks than the limits allow, or no room for a class's first group
 *         INVALID a group names a disk that is not there, or has the wrong number of primaries for its class
 * Cost    one pass over the groups for each class, and log(disks) for each position that changes
 */
MUST_CHECK enum errc layout_plan(const struct layout_input *input, struct layout_groups *groups, struct layout_report *ret_report,
                                 struct error *e);
/* Numbers the zones, racks and nodes from 0, in the order of their names. False: there are more nodes than 16 bits can number. */
bool layout_places(const struct layout_disk *disks, unsigned disk_count, struct spread_place *ret_places);
/* One score for each group, in an array that the caller frees. Groups of classes that `input` does not list score zero. */
struct layout_score *layout_scores(const struct layout_input *input, const struct layout_groups *groups);

#endif
