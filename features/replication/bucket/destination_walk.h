/* destination_walk - reads how far replication has come for every destination. Thread: any that may block. */
#ifndef FEATURES_REPLICATION_BUCKET_DESTINATION_WALK_H
#define FEATURES_REPLICATION_BUCKET_DESTINATION_WALK_H

#include "features/replication/bucket/progress.h"

struct service_context;

struct destination_state {
    uint64_t bucket_id;
    struct slice bucket, remote, far_bucket;
    unsigned slot;
    bool is_closed;    /* its bucket is gone; deletes are left */
    bool lacks_remote; /* it was removed by force */
    struct meta_lag lag;
    uint64_t oldest_ms;    /* of the first change that it has not been through; 0: none */
    uint64_t cursor, last; /* of its reader, and of the journal */
    uint64_t missed;       /* changes that the journal has dropped: deletes among them are not made there */
    bool is_catching_up;   /* a walk is under way or due: something older than oldest_ms may be missing there */
    struct progress progress;
};

/* Each destination, the mirror's too, until `visit` returns an error. */
enum errc destinations_visit(struct service_context *process,
                             enum errc (*visit)(void *data, const struct destination_state *state, struct error *e), void *data,
                             struct error *e);

#endif
