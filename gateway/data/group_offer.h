/*
 * group_offer - which disks of a placement group can take a shard at this moment.
 */
#ifndef GATEWAY_DATA_GROUP_OFFER_H
#define GATEWAY_DATA_GROUP_OFFER_H

#include "gateway/data/link_health.h"
#include "gateway/data/map_view.h"

#define GRADE_PER_LEVEL     256U
#define GRADE_SHORTFALL_MAX ((unsigned)DURABILITY_ZONE - DURABILITY_DISK)

struct offer_terms {
    const struct map_view *view;
    uint64_t now_ns;
    const struct disk_id *avoid;
    unsigned avoid_count;
    const struct node_id *avoid_node; /* may be NULL */
    enum link_condition avoid_links;  /* nodes behind such a link, or a worse one; LINK_GOOD: none. LINK_SLOW includes slow disks */
    struct durability_goal goal;
    uint8_t m; /* of the extent */
    uint64_t optional_bytes; /* of each shard of an optional rewrite, for which a disk is full once it is low on space; otherwise 0 */
    bool counts_absent_disks; /* as in rewrite_wish */
};

/* Bits by position. */
struct group_offer {
    uint64_t usable;
    uint64_t full; /* usable, if the disk had space */
    uint64_t away; /* usable, if the disk answered: a call failed, or its node is silent. It may be back in a moment */
    /* Set by group_offer_for_write(): */
    unsigned shortfall; /* how many levels below the wanted one an extent would be */
    unsigned width;     /* how many shards it could have at that level */
};

/* Looks only at the given positions. */
struct group_offer group_offer_read(const struct offer_terms *terms, const struct map_view_group *group, uint64_t positions);
/* How many shards these positions can take at the required level. */
unsigned group_offer_width(const struct offer_terms *terms, const struct map_view_group *group, uint64_t positions);
/* Looks at the spares only if the primaries will not do. A group that is not writable offers nothing. */
struct group_offer group_offer_for_write(const struct offer_terms *terms, const struct map_view_group *group);
/* Offline primaries say nothing about room: spares stand in for them, and they come back. */
bool group_offer_has_room(const struct group_offer *offer, const struct map_view_group *group);
/* Orders the groups for an extent of so many shards: by their level, the shards that they can take, and whether they have room. */
unsigned group_offer_grade(const struct group_offer *offer, const struct map_view_group *group, unsigned shards);

static inline unsigned group_offer_top_grade(unsigned shards)
{
    return GRADE_SHORTFALL_MAX * GRADE_PER_LEVEL + 2 * shards + 1;
}

/* The same group's grade for an extent of fewer shards, whose top grade is given. */
static inline unsigned group_offer_grade_limit(unsigned grade, unsigned top_grade)
{
    const unsigned own = grade % GRADE_PER_LEVEL, top = top_grade % GRADE_PER_LEVEL;
    return own <= top ? grade : grade - own + top - 1 + grade % 2;
}

#endif
