/*
 * rebuild_plan - how one extent is brought to its full strength, or to its place, with the disks that there are now.
 *
 * Asks the cluster map as it is in this process; makes no call and changes nothing.
 */
#ifndef UPKEEP_REBUILD_PLAN_H
#define UPKEEP_REBUILD_PLAN_H

#include "common/base/extent.h"

struct cluster_map;
struct group_site;

struct rebuild_plan {
    struct extent after;    /* the record as it shall be */
    uint32_t targets;       /* shards of `after` to be made */
    bool recode;            /* a whole second set, in the class's scheme, a narrower safe one, or that of an upgrade */
    bool adopt_only;        /* too few unmarked shards can be read, or more than m are marked: `targets` are looked at in their places */
};

/* More marked than the code bears: only shards that are whole after all can help. */
bool rebuild_lost(const struct extent *extent);
/* Does the record itself ask for anything? */
bool rebuild_wanted(const struct extent *extent);
/* It is narrower than its class but has all its parity, and full or failed disks leave no safe place for a wider scheme. */
bool rebuild_stays_narrow(const struct group_site *site, const struct extent *extent);
/* Whether a move of the extent must wait for its repair. */
bool rebuild_comes_first(struct cluster_map *map, const struct extent *extent);
/* leaving, misplaced: shards that are to move from good disks (struct cluster_map_stand). False: nothing can be done now, or the group is
 * unknown here. */
bool rebuild_plan_make(struct cluster_map *map, const struct extent *extent, uint32_t leaving, uint32_t misplaced,
                       struct rebuild_plan *ret);
/* Is there such a plan? Also true where the group is unknown: trying refreshes the map. */
bool rebuild_possible(struct cluster_map *map, const struct extent *extent, uint32_t leaving, uint32_t misplaced);

#endif
