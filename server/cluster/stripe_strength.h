/*
 * stripe_strength - how many stripes stand at which strength.
 *
 * The metadata service counts what its records say is missing. A disk that is away at this moment is in no record (it
 * may come back whole), so the tallies of its groups are read (common/messages/metadata_tallies.h).
 * Cost: it does not depend on the number of extents, except below level 11 and until the tallies have been built.
 */
#ifndef SERVER_CLUSTER_STRIPE_STRENGTH_H
#define SERVER_CLUSTER_STRIPE_STRENGTH_H

#include "common/base/error.h"
#include "common/cluster/durability.h"
#include "common/messages/metadata_messages.h"

#include <jansson.h>

struct server;

struct strength {
    uint64_t extents, extents_full;
    uint64_t stripes, stripes_full;
    uint64_t stripes_smaller;                  /* wholly there, in a smaller code than their class */
    uint64_t stripes_missing[CODE_M_MAX];      /* [0]: one shard missing or away, ... readable all the same */
    uint64_t stripes_unreadable;               /* more are away than parity covers */
    uint64_t stripes_narrow;                   /* rebuild_stays_narrow(). They count as full while all their shards are online */
    uint64_t extents_queued, stripes_queued;   /* the others whose records ask for repair */
    /* Only of the groups that were read, and only set by the next two functions. */
    uint64_t stripes_crowded;      /* extent_is_crowded() */
    struct loss_tolerance weakest; /* unlimited if there are no stripes */
};

/* Reads only the groups that lack a disk, and the stripes that need repair. */
MUST_CHECK enum errc strength_count(struct server *server, struct strength *ret_strength, struct error *e);
/* Reads all groups. NOT_FOUND if there are many extents and no tallies. */
MUST_CHECK enum errc strength_count_all(struct server *server, struct strength *ret_strength, struct error *e);

/* {"full": n, "smaller_code": n, "missing_1": n, ...}; admin_status.c */
json_t *strength_json(const struct strength *strength);
/* Its parts, for counts beside these. */
bool strength_disk_up(struct server *server, struct disk_id id);
/* Bits of the group's positions whose disks are up. */
uint64_t strength_group_up(struct server *server, const struct meta_group *group);
/* The disk at the shard's place was replaced, and the sweep that marks what the lost one held has not come to it yet. */
bool strength_awaits_sweep(const struct meta_cluster_reply *map, const struct extent *extent, unsigned shard);
/* Adds `amount` extents that are like this one. up: of its group. is_narrow: rebuild_stays_narrow(). */
void strength_add(struct strength *strength, const struct meta_cluster_reply *map, uint64_t up, const struct extent *extent, bool is_narrow,
                  const struct meta_tally_amount *amount);

struct strength_survey {
    const struct meta_cluster_reply *map;
    bool (*wants_group)(void *data, const struct meta_group *group); /* NULL: all */
    /* `sample` has the code, the positions and the missing shards of `amount` extents. Groups come in ascending order. */
    void (*see)(void *data, const struct meta_group *group, uint64_t up, const struct extent *sample,
                const struct meta_tally_amount *amount);
    void *data;
    bool wants_degraded; /* of the other groups, also show at least the extents that need repair */
    bool never_walks;    /* where there are no tallies, fail with NOT_FOUND instead of reading every extent */
    bool always_walks;   /* read every extent of the wanted groups instead of the tallies */
};

/* Shows the extents of the wanted groups in sums. During a sweep, every shard at its position may appear to await it. */
MUST_CHECK enum errc strength_tally(struct server *server, const struct strength_survey *survey, struct error *e);

typedef void strength_extent(void *data, const struct meta_group *group, uint64_t up, const struct extent *extent);
/* Shows every extent of the group. */
MUST_CHECK enum errc strength_walk(struct server *server, const struct meta_group *group, strength_extent *see, void *data,
                                   struct error *e);

#endif
