/*
 * source_rows - reads a source's listing page by page, as the rows that its versions will have here. Blocks.
 */
#ifndef FEATURES_MIGRATION_LIVE_SOURCE_ROWS_H
#define FEATURES_MIGRATION_LIVE_SOURCE_ROWS_H

#include "features/migration/live/listing_merge.h"

struct source_rows {
    /* The current page. In a listing of versions, row.seq is the version's place (meta_import_place()). */
    struct meta_list_entry *entries;
    uint32_t count;
    bool is_last;

    const struct listing_sides *sides;
    const struct meta_query *query;
    bool is_in_marker; /* it is still reading the versions of the marker's key */
    struct remote_listing next;
    struct arena arena;
    struct enc last_key;
    uint64_t last_place;
};

/* The rows begin at the query's marker or before it. Borrows its arguments. */
void source_rows_init(struct source_rows *rows, const struct listing_sides *sides, const struct meta_query *query);
/* A page may be empty without being the last. */
MUST_CHECK enum errc source_rows_next(struct source_rows *rows, struct error *e);
void source_rows_end(struct source_rows *rows);

/* The row has no seq, and borrows from the entry. UNSUPPORTED: Cairn cannot keep the version's id. */
MUST_CHECK enum errc source_row_make(const struct block_cipher *cipher, const struct remote_entry *entry, struct meta_row *ret,
                                     struct error *e);

#endif
