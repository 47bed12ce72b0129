/*
 * bundle_keeper - why a dead bundle is still kept. The state machine decides this again when the bundle is condemned.
 *
 * Pure. Thread: any.
 */
#ifndef FEATURES_TIERING_BUNDLE_KEEPER_H
#define FEATURES_TIERING_BUNDLE_KEEPER_H

#include "common/messages/metadata_messages.h"

struct bundle_holds {
    bool awaits_salvage;
    uint64_t backup_index; /* of the oldest backup; UINT64_MAX: there is none */
    uint64_t keep_deleted_ms, now_ms;
    uint64_t horizon; /* the oldest index that a read holds */
};

/* The destination with the oldest backup, of a reply that was asked with want_body. NULL: there is none. */
const struct meta_backup *bundle_oldest_backup(const struct meta_tiers_reply *tiers);
/* Without a horizon: no read keeps anything. */
struct bundle_holds bundle_holds_of(const struct meta_tiers_reply *tiers, uint64_t keep_deleted_ms, uint64_t now_ms);
enum meta_bundle_keeper bundle_keeper_of(const struct meta_bundle *dead, const struct bundle_holds *holds);

#endif
