/*
 * source_cursor - goes through a source's bucket key by key, and returns each key with all of its versions.
 */
#ifndef FEATURES_MIGRATION_SOURCE_SOURCE_CURSOR_H
#define FEATURES_MIGRATION_SOURCE_SOURCE_CURSOR_H

#include "features/migration/source/page_overlap.h"

#define SOURCE_HISTORY_ARENA_BYTES (256u << 20) /* about a million versions of one key */

struct source_cursor {
    struct remote_listing listing; /* of the next page */
    struct slice only_key;         /* unless empty, the cursor ends at any other key */
    bool checks_pages;             /* with page_overlap, and with another page size */
    struct page_overlap overlap;
    struct arena arena;
    struct remote_page page;
    uint32_t at;
    bool lacks_versions, has_generations; /* any page so far */
};

/* Borrows the bucket, and copies the key. */
void source_cursor_init(struct source_cursor *cursor, struct slice bucket, struct slice after_key);
/* The history is in the arena, and is empty at the end of the bucket. After an error, the cursor can only be ended. */
MUST_CHECK enum errc source_cursor_next(struct source_cursor *cursor, struct remote *source, struct arena *arena,
                                        struct remote_page *ret_history, struct error *e);
void source_cursor_end(struct source_cursor *cursor);

#endif
