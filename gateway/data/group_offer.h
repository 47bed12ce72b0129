/*
 * group_offer - which disks of a placement group can take a shard at this moment.
 */
#ifndef GATEWAY_DATA_GROUP_OFFER_H
#define GATEWAY_DATA_GROUP_OFFER_H

#include "gateway/data/map_view.h"

struct offer_terms {
    const struct map_view *view;
    uint64_t now_ns;
    const struct disk_id *avoid;
    unsigned avoid_count;
    const struct node_id *avoid_node; /* may be NULL */
};

/* Bits by position. */
struct group_offer {
    uint64_t usable;
    uint64_t full; /* usable, if the disk had space */
    uint64_t away; /* usable, if the disk answered: a call failed, or its node is silent. It may be back in a moment */
};

/* Looks only at the given positions. */
struct group_offer group_offer_read(const struct offer_terms *terms, const struct map_view_group *group, uint64_t positions);
/* Looks at the spares only if a primary is not usable. A group that is not writable offers nothing. */
struct group_offer group_offer_for_write(const struct offer_terms *terms, const struct map_view_group *group);
/* Offline primaries say nothing about room: spares stand in for them, and they come back. */
bool group_offer_has_room(const struct group_offer *offer, const struct map_view_group *group);
/* Orders the groups for an extent of so many shards: by the shards that they can take, then by whether they have room. */
unsigned group_offer_grade(const struct group_offer *offer, const struct map_view_group *group, unsigned shards);

static inline unsigned group_offer_top_grade(unsigned shards)
{
    return 2 * shards + 1;
}

/* The same group's grade for an extent of fewer shards, whose top grade is given. */
static inline unsigned group_offer_grade_limit(unsigned grade, unsigned top_grade)
{
    return grade <= top_grade ? grade : top_grade - 1 + grade % 2;
}

#endif
