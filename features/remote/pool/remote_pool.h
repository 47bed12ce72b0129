/*
 * remote_pool - connections to the remotes that the operator has added. Migrations send only GET and HEAD; others also write.
 *
 * Calls make one attempt, unless remote_persist() was called. They share these results:
 *   NOT_FOUND    the remote has said that the key, version or document does not exist
 *   UNAVAILABLE  no answer, 429, 502 to 504, a bucket that is gone, or keys that it does not accept
 *   DENIED       it refuses this request
 *   UNSUPPORTED  it lacks the operation, or the object cannot be carried over (SSE-C, archived, metadata that Cairn refuses)
 *   CONFLICT     the object no longer has the expected ETag
 *   IO           any other refusal, such as a 500
 *   CORRUPT      its answer is malformed or contradicts the request
 *   CANCELED     the process or the caller is stopping
 *
 * Thread: any that may block. A connection is used by one thread at a time, and may move between threads.
 */
#ifndef FEATURES_REMOTE_POOL_REMOTE_POOL_H
#define FEATURES_REMOTE_POOL_REMOTE_POOL_H

#include "common/base/codec.h"
#include "common/base/error.h"
#include "features/remote/remote_listing.h"

#include <stdatomic.h>

struct local_source;
struct s3_call;
struct s3_link_config;
struct service_context;
struct remote;
struct remote_pool;
struct target;

struct remote_pool *remote_pool_create(struct service_context *process);
/* It is borrowed until the pool is destroyed. Until this call, a remote with its URL is UNAVAILABLE. */
void remote_pool_attach(struct remote_pool *pool, const struct local_source *local);
void remote_pool_stop(struct remote_pool *pool);    /* all calls end within a second */
void remote_pool_destroy(struct remote_pool *pool); /* every connection is closed */
void remote_pool_metrics_write(struct remote_pool *pool, struct enc *text);

/*
 * Cheap: connections are kept, and a remote's settings are cached for a second. Setting *stops, which may be NULL, cancels the calls.
 * INVALID: there is no such remote. FORMAT: its settings cannot be decoded. UNAVAILABLE: the metadata cannot be read.
 */
MUST_CHECK enum errc remote_open(struct remote_pool *pool, struct slice name, const atomic_bool *stops, struct remote **ret,
                                 struct error *e);
/* The same without that cache, for a command that may follow a change of the remote. */
MUST_CHECK enum errc remote_open_fresh(struct remote_pool *pool, struct slice name, const atomic_bool *stops, struct remote **ret,
                                       struct error *e);
/* With exactly these settings, whether or not they are the stored ones. Does not block. */
MUST_CHECK enum errc remote_open_with(struct remote_pool *pool, const struct target *target, const atomic_bool *stops, struct remote **ret,
                                      struct error *e);
/* Also ends a download. Does not block. NULL is fine. */
void remote_close(struct remote *remote);
/* Whether this store keeps the values of user metadata exactly as the source sends them. */
bool remote_keeps_encoded_words(const struct remote *remote);
/* Whether an answer to this process has shown it to be Google Cloud Storage. */
bool remote_is_google(const struct remote *remote);
const char *remote_name_of(const struct remote *remote);
struct s3_link_config *remote_link_config(struct remote *remote); /* a change of its timeout lasts until it is closed */
unsigned remote_parallel(const struct remote *remote);
/* From now on, its calls keep to the remote's `parallel`, and to its `bandwidth`, which `process_count` processes share. */
void remote_throttle(struct remote *remote, unsigned process_count);
/* For the body of an upload: sleeps, and returns how many of the wanted bytes may pass now. */
size_t remote_bandwidth_wait(struct remote *remote, size_t wanted);
/* The same for replication, which has the `bandwidth` to itself. Both also keep to the `total-bandwidth`. */
size_t remote_replica_wait(struct remote *remote, size_t wanted);

/*
 * The retry rule: pauses, and returns whether to make another attempt. A failure gets three attempts, and throttling gets any number,
 * but none begins after until_ns or before the remote's Retry-After.
 */
bool remote_retry(struct remote *remote, unsigned failures, uint64_t until_ns);
/* From now on, its calls wait while the remote is throttling this pool, and its reads follow that rule for a few seconds. */
void remote_persist(struct remote *remote);
/* A listing's deadline, this long from now. There is none (0) after remote_persist(), because such calls may wait for any time. */
uint64_t remote_deadline_ns(const struct remote *remote, uint64_t duration_ns);
/* Since it was opened. A failure then says nothing about the object. */
bool remote_was_throttled(const struct remote *remote);

/* Runs any request (features/remote/s3_link.h). The call keeps the answer, also that of a refusal. */
MUST_CHECK enum errc remote_call(struct remote *remote, struct s3_call *call, struct error *e);
/* s3_call_run(), for replication, which judges and counts the answers itself. */
MUST_CHECK enum errc remote_send(struct remote *remote, struct s3_call *call, struct error *e);
/* One page, as the remote has listed it. UNAVAILABLE also if the listing's deadline has passed. */
MUST_CHECK enum errc remote_list(struct remote *remote, const struct remote_listing *listing, struct arena *arena, struct remote_page *ret,
                                 struct error *e);
/* Like remote_call(), but returns as soon as the headers of a 2xx are there. The connection's next call ends the download. */
MUST_CHECK enum errc remote_download(struct remote *remote, struct s3_call *call, struct error *e);
/* The next bytes of the download, valid until the next call; empty at its end. A body that is cut off is UNAVAILABLE. */
MUST_CHECK enum errc remote_read(struct remote *remote, struct slice *ret_bytes, struct error *e);
void remote_download_end(struct remote *remote);

#endif
