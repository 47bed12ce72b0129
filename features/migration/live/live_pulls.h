/*
 * live_pulls - copies a key for a request. Requests for the same key, such as the parts of a multipart copy, share one transfer.
 */
#ifndef FEATURES_MIGRATION_LIVE_LIVE_PULLS_H
#define FEATURES_MIGRATION_LIVE_LIVE_PULLS_H

#include "features/migration/live/live_lane.h"

struct live_pulls {
    pthread_mutex_t lock;
    struct list running;
};

void live_pulls_init(struct live_pulls *pulls);
void live_pulls_end(struct live_pulls *pulls);
/* Blocks, and returns what copier_pull() does. */
MUST_CHECK enum errc live_pull(struct live_pulls *pulls, const struct live_step *step, struct slice key, struct error *e);

#endif
