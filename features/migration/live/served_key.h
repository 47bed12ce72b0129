/*
 * served_key - makes sure that a migration does not finish without a key that a client is about to see. Thread: a step's worker.
 */
#ifndef FEATURES_MIGRATION_LIVE_SERVED_KEY_H
#define FEATURES_MIGRATION_LIVE_SERVED_KEY_H

#include "features/migration/live/live_lane.h"

/* The step is connected. CONFLICT, without a text: the migration has just finished. UNAVAILABLE. */
MUST_CHECK enum errc served_key_record(const struct live_step *step, struct slice key, struct error *e);

#endif
