/*
 * transform_view - the transforms as this gateway knows them, and what it counts of their calls.
 *
 * limits_watch asks for the list each second. An answer counts for TRANSFORM_LEASE_MS from when it was asked for; after that a request that
 * would hand out stored bytes asks first. So whoever waits that long after a change knows that no gateway goes by what was before.
 * Thread: any.
 */
#ifndef GATEWAY_REQUEST_TRANSFORM_VIEW_H
#define GATEWAY_REQUEST_TRANSFORM_VIEW_H

#include "common/base/leased_cache.h"
#include "common/base/spin_lock.h"
#include "gateway/transform/transform_list.h"

#define TRANSFORM_LEASE_MS 2000

struct gateway;
struct request;
struct transform_snapshot;

enum transform_result { TRANSFORM_OK, TRANSFORM_REFUSED, TRANSFORM_FAILED, TRANSFORM_BUSY, TRANSFORM_ABANDONED, TRANSFORM_RESULTS };

struct transform_view {
    struct leased_cache cache;
    atomic_bool has_paths;
    struct spin_lock lock;
    struct transform_snapshot *snapshot; /* under the lock; NULL: none yet */
    _Atomic uint64_t active, results[TRANSFORM_RESULTS];
};

/* is_used false: the gateway has nobody to call functions, and never asks. */
void transform_view_init(struct transform_view *view, bool is_used);
void transform_view_done(struct transform_view *view);
void transform_view_metrics_write(struct transform_view *view, struct enc *out);

/* The setting, as it was at asked_ns or later. CORRUPT, FORMAT: the lease is not renewed. */
MUST_CHECK enum errc gateway_transforms_set(struct gateway *gateway, struct slice setting, uint64_t asked_ns);

/* For a request that began after the lease: `next` runs when the list has been asked for, or the request is refused. */
void request_transforms_ask(struct request *r, void (*next)(struct request *r));
/* A copy in the scratch arena of the one that the key is bound to, else of the one of this name. NULL: there is neither. */
const struct transform *request_transform_find(struct request *r, struct slice bucket, struct slice owner, struct slice key,
                                               struct slice name);
/* True, and the request is answered, when the key is bound: its stored bytes go nowhere but to the function. */
bool request_transform_forbids(struct request *r, struct slice bucket, struct slice owner, struct slice key);

#endif
