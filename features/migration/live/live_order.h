/*
 * live_order - a gateway's order (gateway/request/migration_caller.h) while a worker carries it out.
 *
 * Each function blocks, and leaves its answer in order->reply. That answer is never NOT_ARRIVED.
 */
#ifndef FEATURES_MIGRATION_LIVE_LIVE_ORDER_H
#define FEATURES_MIGRATION_LIVE_LIVE_ORDER_H

#include "features/migration/live/live_lane.h"
#include "features/migration/live/live_pulls.h"
#include "gateway/request/migration_caller.h"

struct live_order {
    struct live_step step;
    struct migration_order *order;
    struct live_pulls *pulls;
    struct arena arena;
    struct meta_query query;     /* the decoded message is this */
    struct meta_command command; /* or this */
};

MUST_CHECK enum errc live_object_answer(struct live_order *live, struct error *e);
MUST_CHECK enum errc live_listing_answer(struct live_order *live, struct error *e);
MUST_CHECK enum errc live_commit_answer(struct live_order *live, struct error *e);
/* The key that must be copied before the command can be applied. Empty: the command only has conditions. Does not block. */
struct slice live_commit_key_to_pull(const struct meta_command *command);

#endif
