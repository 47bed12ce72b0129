#include "upkeep/permit_places.h"

#include "common/base/assert.h"
#include "common/messages/repair_messages.h"

struct node_places {
    struct node_id node;
    unsigned used_count;
    uint8_t next; /* places are used in turn, so that a permit that arrives late is unlikely to replace a newer one */
    bool is_used[REPAIR_PERMITS_MAX];
};

bool permit_places_take(struct permit_places *places, struct node_id node, bool is_needed, struct permit_place *ret)
{
    struct node_places *of = id_table_put(&places->nodes, node.bytes, sizeof(*of));
    if (of->used_count >= (is_needed ? REPAIR_PERMITS_MAX : REPAIR_PERMITS_MAX / 2)) {
        return false;
    }
    while (of->is_used[of->next]) {
        of->next++;
    }
    of->is_used[of->next] = true;
    of->used_count++;
    *ret = (struct permit_place){ node, of->next++ };
    return true;
}

void permit_places_give(struct permit_places *places, struct permit_place taken)
{
    struct node_places *of = id_table_find(&places->nodes, taken.node.bytes);
    ASSERT(of != NULL && of->is_used[taken.place]);
    of->is_used[taken.place] = false;
    of->used_count--;
}

void permit_places_done(struct permit_places *places)
{
    id_table_free(&places->nodes);
}
