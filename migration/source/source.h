/*
 * source - a connection to a remote, taken from a pool. Migrations send only GET and HEAD through it; tiers also write.
 *
 * The functions of this folder make one attempt, and share these results:
 *   NOT_FOUND    the source has said that the key, version or document does not exist
 *   UNAVAILABLE  no answer, 429, 502 to 504, a bucket that is gone, or keys that it does not accept
 *   DENIED       it refuses this request
 *   UNSUPPORTED  it lacks the operation, or the object cannot be carried over (SSE-C, archived, metadata that Cairn refuses)
 *   CONFLICT     the object no longer has the expected ETag
 *   IO           any other refusal, such as a 500
 *   CORRUPT      its answer is malformed or contradicts the request
 *   CANCELED     the process or the caller is stopping
 *
 * Thread: any that may block. A source is used by one thread at a time, and may move between threads.
 */
#ifndef MIGRATION_SOURCE_SOURCE_H
#define MIGRATION_SOURCE_SOURCE_H

#include "common/base/arena.h"
#include "common/base/codec.h"
#include "common/base/error.h"

#include <stdatomic.h>

struct s3_call;
struct service_context;
struct source;
struct source_pool;

struct source_pool *source_pool_create(struct service_context *process);
void source_pool_stop(struct source_pool *pool);    /* all calls end within a second */
void source_pool_destroy(struct source_pool *pool); /* every source is closed */
void source_pool_metrics_write(struct source_pool *pool, struct enc *text);

/*
 * Cheap: connections are kept, and a remote's settings are cached for a second. Setting *stops, which may be NULL, cancels the calls.
 * INVALID: there is no such remote. UNAVAILABLE: the metadata cannot be read.
 */
MUST_CHECK enum errc source_open(struct source_pool *pool, struct slice remote, const atomic_bool *stops, struct source **ret,
                                 struct error *e);
/* The same without that cache, for a command that may follow a change of the remote. */
MUST_CHECK enum errc source_open_fresh(struct source_pool *pool, struct slice name, const atomic_bool *stops, struct source **ret,
                                       struct error *e);
/* Also ends a download. Does not block. NULL is fine. */
void source_close(struct source *source);
/* Whether this store keeps the values of user metadata exactly as the source sends them. */
bool source_keeps_encoded_words(const struct source *source);
unsigned source_parallel(const struct source *source);
/* From now on, its calls keep to the remote's `parallel`, and to its `bandwidth`, which `process_count` processes share. */
void source_throttle(struct source *source, unsigned process_count);
/* For the body of an upload: sleeps, and returns how many of the wanted bytes may pass now. */
size_t source_bandwidth_wait(struct source *source, size_t wanted);

/* Runs any request (remote/s3_link.h). The call keeps the answer, also that of a refusal. */
MUST_CHECK enum errc source_call(struct source *source, struct s3_call *call, struct error *e);
/* Like source_call(), but returns as soon as the headers of a 2xx are there. The source's next call ends the download. */
MUST_CHECK enum errc source_download(struct source *source, struct s3_call *call, struct error *e);
/* The next bytes of the download, valid until the next call; empty at its end. A body that is cut off is UNAVAILABLE. */
MUST_CHECK enum errc source_read(struct source *source, struct slice *ret_bytes, struct error *e);
void source_download_end(struct source *source);

#endif
