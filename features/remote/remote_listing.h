/*
 * remote_listing - the request for one page of an S3 listing, and the only parser of its answer. Any bytes are safe. Pure.
 *
 * A field that is missing is an error, never a default. If a marker is missing or ambiguous, the listing continues from its last entry.
 */
#ifndef FEATURES_REMOTE_REMOTE_LISTING_H
#define FEATURES_REMOTE_REMOTE_LISTING_H

#include "common/base/arena.h"
#include "common/base/error.h"

#define REMOTE_PAGE_ROWS_MAX    1000
#define REMOTE_PAGE_ARENA_BYTES (16u << 20) /* enough for any page */

struct s3_call;

struct remote_entry {
    struct slice key;
    bool is_prefix; /* a common prefix, of which only `key` is set */
    bool is_marker, is_latest;
    struct slice version_id; /* "null" for the null version; empty in a listing of objects */
    uint64_t mtime_ms, size;
    struct slice etag;          /* without quotes */
    struct slice storage_class; /* empty: STANDARD */
    const char *doubt;          /* a constant text: why the key's versions are unknown, and this entry stands for all. Otherwise NULL */
};

struct remote_listing {
    struct slice bucket, prefix, delimiter;
    bool versions;
    bool uses_tokens;     /* objects are listed with ListObjectsV2 */
    bool has_generations; /* versions are listed with Google's markers */
    struct slice after_key, after_version;
    struct slice token; /* takes the place of after_key */
    uint32_t limit;     /* 0: REMOTE_PAGE_ROWS_MAX */
    bool keeps_marker;  /* after_key is sent even if it precedes the prefix, which MinIO refuses */
    uint64_t deadline_ns; /* remote_list() asks for no page after it; 0: none */
    /* remote_listing_follow() keeps these, so that pages that lead back to each other are noticed. */
    uint64_t page_count;
    uint64_t seen_markers_hash;
    uint32_t repeat_count; /* how often those markers have come again */
};

struct remote_page {
    struct remote_entry *entries; /* keys and prefixes in byte order; each key's versions from the newest to the oldest */
    uint32_t count;
    bool is_truncated;
    bool has_generations;                /* also set after an error */
    bool has_folder_order;               /* the service is SeaweedFS; set by remote_list() */
    bool may_be_minio;                   /* likewise */
    bool lacks_versions;                 /* objects stand in for versions; set by source_list() */
    struct slice next_key, next_version; /* after_key and after_version for the next page. Opaque: MinIO appends to the key */
    struct slice next_token;             /* may be empty */
};

void remote_listing_ask(const struct remote_listing *listing, struct s3_call *call); /* adds the parameters to a GET of the bucket */
/* The page is in the arena; LIMIT: that is full. UNSUPPORTED: it has listed objects in place of versions. CORRUPT. */
MUST_CHECK enum errc remote_listing_read(const struct remote_listing *listing, struct slice xml, struct arena *arena,
                                         struct remote_page *ret, struct error *e);
/* Moves on to the next page, and borrows the page's markers. After a failed read they may be freed already, so do not call it then. */
void remote_listing_follow(struct remote_listing *listing, const struct remote_page *page);
/* Likewise, and returns whether there is a next page. The markers are copied to `room`, which the caller frees. */
bool remote_listing_advance(struct remote_listing *listing, const struct remote_page *page, struct arena *room);
bool remote_entry_keep(struct arena *arena, struct remote_entry *entry); /* moves all of its texts but the key into the arena */

#endif
