/*
 * key_stream - keys that a job visits even if the source's listing of versions lacks them, in order and page by page.
 * Thread: one that may block.
 */
#ifndef FEATURES_MIGRATION_COPY_KEY_STREAM_H
#define FEATURES_MIGRATION_COPY_KEY_STREAM_H

#include "features/migration/copy/copy_lane.h"

enum key_stream_kind {
    KEY_STREAM_LOCAL,    /* those with a version here */
    KEY_STREAM_EXPECTED, /* expected_keys.h */
    KEY_STREAM_OBJECTS,  /* the second listing: the source's objects according to ListObjectsV2 */
    KEY_STREAM_COUNT,
};

struct key_stream { /* a zeroed one is empty */
    enum key_stream_kind kind;
    bool has_more;
    uint32_t at, count;
    struct slice after; /* during a read */

    struct meta_call call; /* the page of the first two kinds */
    struct remote_listing listing;
    struct remote_page page;
    struct arena page_arena, marker_arena;
};

void key_stream_init(struct key_stream *stream, enum key_stream_kind kind, struct slice after);
/* The first entry that follows `after`, which must not decrease. Its key is empty at the end. It is valid until the next call. */
MUST_CHECK enum errc key_stream_peek(struct key_stream *stream, struct copy_lane *lane, struct slice after, struct remote_entry *ret);
void key_stream_end(struct key_stream *stream);

#endif
