/*
 * gateway_state - the inside of struct gateway, for the files of this folder only.
 *
 * Thread: config, cipher and texts are fixed after gateway_create(); a key cache belongs to the loop of
 * its index; counters are atomic.
 */
#ifndef GATEWAY_REQUEST_GATEWAY_STATE_H
#define GATEWAY_REQUEST_GATEWAY_STATE_H

#include "gateway/request/handlers.h"

#include "common/base/crypto/block_cipher.h"
#include "gateway/auth/auth_sigv4.h"
#include "gateway/request/access/access_cache.h"
#include "gateway/request/access/rate_meters.h"
#include "gateway/request/bucket_meters.h"
#include "gateway/request/overload.h"
#include "gateway/request/transform_view.h"

#include <stdatomic.h>

struct gateway_counters {
    _Atomic uint64_t requests;
    _Atomic uint64_t by_status[5];
    _Atomic uint64_t canceled;
    _Atomic uint64_t latency_us_sum;
    _Atomic uint64_t latency[GATEWAY_LATENCY_BUCKETS];
};

struct gateway {
    struct gateway_config config;
    struct block_cipher *cipher;         /* version ids */
    char canonical_id[CANONICAL_ID_BYTES + 1];
    struct auth_config auth[GATEWAY_LOOPS_MAX + 1];     /* by loop index, with the admin loop: the key cache differs */
    struct access_cache *access[GATEWAY_LOOPS_MAX + 1]; /* likewise */
    struct overload overload[GATEWAY_LOOPS_MAX + 1];    /* likewise */
    struct read_queue *reads[GATEWAY_LOOPS_MAX + 1];    /* likewise; NULL while no read event waits */
    _Atomic uint64_t read_events_lost;
    struct shared_memory *memory;
    struct gateway_counters counters[S3_OPERATION_COUNT];
    _Atomic uint64_t received_bytes, sent_bytes, active, refused, failed, ignored_headers;
    _Atomic uint64_t quota_refused[META_QUOTA_USER + 1]; /* by scope */
    atomic_bool has_quotas;              /* as the watch saw last */
    struct limits_watch *watch;          /* its executor's; NULL: none runs */
    struct rate_meters *rates;
    struct bucket_meters *meters;
    struct listing_turns *listings;
    struct range_runs *range_runs;
    struct transform_view transforms;
    atomic_bool stops;                   /* requests that wait for changes end */
};

/* Else a request that reads objects begins with request_transforms_ask(). */
static inline bool gateway_knows_transforms(struct gateway *gateway, const struct http_request *http)
{
    return leased_cache_state(&gateway->transforms.cache, http->started_ns) != LEASED_EXPIRED;
}

/* At the end of a request; access has all its fields. */
void gateway_account(struct gateway *gateway, const struct gateway_access *access);
/* The loop began or ended to refuse requests because of this queue. */
void gateway_overload_changed(struct gateway *gateway, unsigned loop_index, enum overload_kind kind);
/* 16 characters 0-9A-Z and a host id, new for each request. */
void gateway_make_ids(struct gateway *gateway, char *ret_id, char *ret_host_id);

#endif
