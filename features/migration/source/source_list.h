/*
 * source_list - the buckets, objects and versions of a source. remote_pool.h describes the results.
 *
 * Memory: everything that is returned is in the caller's arena. LIMIT means that it is full.
 */
#ifndef FEATURES_MIGRATION_SOURCE_SOURCE_LIST_H
#define FEATURES_MIGRATION_SOURCE_SOURCE_LIST_H

#include "features/remote/pool/remote_pool.h"

/* A source could send new pages for ever, so a client's listing or history is UNAVAILABLE after this. Jobs have no limit. */
#define SOURCE_LISTING_NS_MAX UINT64_C(300000000000)

/* Appends a struct slice with the name of each. */
MUST_CHECK enum errc source_buckets(struct remote *source, struct arena *arena, struct enc *buckets, struct error *e);
/* remote_list() with corrections. A source that cannot list versions is asked for its objects, which appear as null versions. */
MUST_CHECK enum errc source_list(struct remote *source, const struct remote_listing *listing, struct arena *arena, struct remote_page *ret,
                                 struct error *e);
/* Prepares listed versions for a bucket here. UNSUPPORTED: old versions would be lost. */
MUST_CHECK enum errc source_versions_adopt(struct remote_page *page, bool is_versioned, struct error *e);
/* All versions of one key, as one page. It is empty if the source has none. */
MUST_CHECK enum errc source_history(struct remote *source, struct slice bucket, struct slice key, struct arena *arena,
                                    struct remote_page *ret, struct error *e);
/* The key up to its first segment that a file system would not keep: an empty one, "." or "..". */
struct slice source_key_plain_start(struct slice key);

#endif
