/*
 * permit_places - the leader's record of which places for permits (SHARD_PERMIT) are in use at each storage node.
 *
 * A node has REPAIR_PERMITS_MAX places, and a new permit replaces the one in its place. It begins as zeros. No clock, no calls.
 */
#ifndef UPKEEP_PERMIT_PLACES_H
#define UPKEEP_PERMIT_PLACES_H

#include "common/base/id_table.h"

struct permit_places {
    struct id_table nodes;
};

struct permit_place {
    struct node_id node;
    uint8_t place;
};

/* False if none is free. A source that is only a fallback gets none of the second half, so that one that `is_needed` finds a place. */
bool permit_places_take(struct permit_places *places, struct node_id node, bool is_needed, struct permit_place *ret);
void permit_places_give(struct permit_places *places, struct permit_place taken);
void permit_places_done(struct permit_places *places);

#endif
