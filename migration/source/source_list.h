/*
 * source_list - the buckets, objects and versions of a source. source.h describes the results.
 *
 * Memory: everything that is returned is in the caller's arena. LIMIT means that it is full.
 */
#ifndef MIGRATION_SOURCE_SOURCE_LIST_H
#define MIGRATION_SOURCE_SOURCE_LIST_H

#include "migration/source/source.h"

#define SOURCE_PAGE_ROWS_MAX        1000
#define SOURCE_PAGE_ARENA_BYTES     (16u << 20) /* enough for any page */
#define SOURCE_VERSION_ID_BYTES_MAX 1024

struct source_bucket {
    struct slice name;
};

struct source_entry {
    struct slice key;
    bool is_prefix; /* a common prefix, of which only `key` is set */
    bool is_marker, is_latest;
    struct slice version_id; /* "null" for the null version; empty in a listing of objects */
    uint64_t mtime_ms, size;
    struct slice etag;          /* without quotes */
    struct slice storage_class; /* empty: STANDARD */
};

struct source_listing {
    struct slice bucket, prefix, delimiter;
    bool versions; /* a source that cannot list versions is asked for its objects, which appear as null versions */
    struct slice after_key, after_version;
    uint32_t limit; /* 0: SOURCE_PAGE_ROWS_MAX */
    bool keeps_marker; /* after_key is sent even if it precedes the prefix, which MinIO refuses */
};

struct source_page {
    struct source_entry *entries; /* keys and prefixes in byte order; each key's versions from the newest to the oldest */
    uint32_t count;
    bool is_truncated;
    bool has_folder_order;               /* the service needs folder_order.h */
    struct slice next_key, next_version; /* after_key and after_version for the next page. Opaque: MinIO appends to the key */
};

MUST_CHECK enum errc source_buckets(struct source *source, struct arena *arena, struct source_bucket **ret, size_t *ret_count,
                                    struct error *e);
MUST_CHECK enum errc source_list(struct source *source, const struct source_listing *listing, struct arena *arena,
                                 struct source_page *ret, struct error *e);
/* All versions of one key, as one page. It is empty if the source has none. */
MUST_CHECK enum errc source_history(struct source *source, struct slice bucket, struct slice key, struct arena *arena,
                                    struct source_page *ret, struct error *e);
/* The key up to its first segment that a file system would not keep: an empty one, "." or "..". */
struct slice source_key_plain_start(struct slice key);

#endif
