/*
 * tier_probe - tests whether a place at a remote can hold a tier's data.
 *
 * The place gets a marker object that is never removed. Finding it later shows that the remote's address still leads to the same store.
 * Errors are those of features/remote/pool/remote_pool.h, with a text for the operator. Thread: any that may block.
 */
#ifndef FEATURES_TIERING_TIER_PROBE_H
#define FEATURES_TIERING_TIER_PROBE_H

#include "common/base/id.h"
#include "features/remote/pool/remote_pool.h"
#include "features/tiering/tier_owner.h"

struct tier_probe {
    struct remote *source;
    struct slice bucket;
    struct slice prefix; /* empty, or ending in '/' */
};

struct tier_bucket_traits {
    bool is_versioned, is_locked;
    bool is_unknown; /* one of these two could not be read */
    /* Why its lifecycle rules may be harmful. UNSUPPORTED: one is not understood. DENIED, or UNAVAILABLE for now: they cannot be read. */
    struct error doubt;
};

/* Writes, reads, lists and deletes a test object. */
MUST_CHECK enum errc tier_probe_access(const struct tier_probe *probe, const struct service_context *process, struct error *e);
/* INVALID: a lifecycle rule of the bucket would delete the data or make it unreadable. */
MUST_CHECK enum errc tier_probe_settings(const struct tier_probe *probe, struct tier_bucket_traits *ret, struct error *e);
MUST_CHECK enum errc tier_probe_marker_write(const struct tier_probe *probe, struct error *e);
MUST_CHECK enum errc tier_probe_marker_read(const struct tier_probe *probe, struct error *e);
/* NOT_FOUND: there is no record. FORMAT: it cannot be decoded. */
MUST_CHECK enum errc tier_probe_owner_read(const struct tier_probe *probe, struct cluster_id cluster, struct owner_record *ret,
                                           struct error *e);
MUST_CHECK enum errc tier_probe_owner_write(const struct tier_probe *probe, struct cluster_id cluster, const struct owner_record *record,
                                            struct error *e);

#endif
