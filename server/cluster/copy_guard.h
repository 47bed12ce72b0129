/*
 * copy_guard - keeps a store and its copies from deleting the remote data that they share (features/tiering/README.md, "Ownership").
 *
 * It records the other store like a destination of backups, which keeps dead bundles until the operator has it forgotten.
 * Thread: the leader's tier watch. Blocks.
 */
#ifndef SERVER_CLUSTER_COPY_GUARD_H
#define SERVER_CLUSTER_COPY_GUARD_H

#include "common/base/storage_class.h"
#include "common/messages/metadata_messages.h"
#include "features/tiering/tier_owner.h"

#include <jansson.h>

#define COPY_GUARD_DESTINATION "original"

struct server;
struct tier_probe;

/* Of one tier. It starts zeroed. */
struct copy_guard {
    uint64_t lead_ns; /* identifies the period of leadership that the session belongs to */
    struct owner_session session;
    bool is_claimed; /* by the operator, so a record that is damaged or cannot be written does not stop deletions */
};

/* Holds deletions if the store's files are copies. `own`: file_identities_read(). It fails if it could not find out. */
MUST_CHECK enum errc copy_guard_check_files(struct server *server, const json_t *own, struct error *e);
/* After that: reads and renews the record at the remote, and permits the tier's deletions for a minute if nothing speaks against it. */
MUST_CHECK enum errc copy_guard_check_tier(struct copy_guard *guard, struct server *server, const struct storage_tier *tier,
                                           const struct tier_probe *probe, struct error *e);
/* Of a reply that was asked with want_body. */
bool copy_guard_is_held(const struct meta_tiers_reply *reply);

#endif
