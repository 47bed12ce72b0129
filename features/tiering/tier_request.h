/*
 * tier_request - carries out a tier_call as an S3 request, and treats the answer as untrusted.
 *
 * Thread: any that may block.
 */
#ifndef FEATURES_TIERING_TIER_REQUEST_H
#define FEATURES_TIERING_TIER_REQUEST_H

#include "common/base/storage_class.h"
#include "features/remote/pool/remote_pool.h"
#include "gateway/data/tier_io.h"

struct tier_request {
    struct tier_call *call;
    struct remote *source;
    struct storage_tier place;
    struct cluster_id cluster;
};

/* One attempt. Returns the call's status, and sets its error. */
MUST_CHECK enum errc tier_request_run(const struct tier_request *request);

#endif
