#include "features/migration/live/source_rows.h"

#include "gateway/s3/version_id.h"

#define SPARE_ROWS         8 /* for rows before the marker, and the one that shows whether more follow */
#define HISTORY_ROWS_FIRST 100

enum errc source_row_make(const struct block_cipher *cipher, const struct remote_entry *entry, struct meta_row *ret, struct error *e)
{
    struct meta_version_id id;
    if (version_id_import(cipher, entry->version_id, &id) != ERRC_OK) {
        return error_set(e, ERRC_UNSUPPORTED, "the source has a version id that cannot be kept");
    }
    *ret = (struct meta_row){ .is_imported = true,
                              .imported_seq = id.seq,
                              .nonce = id.nonce,
                              .null_version = id.null_version,
                              .foreign_id = id.foreign_id,
                              .delete_marker = entry->is_marker,
                              .mtime_ms = entry->mtime_ms,
                              .size = entry->size,
                              .etag = entry->etag,
                              .storage_class = entry->storage_class };
    return ERRC_OK;
}

/* S3 has no inclusive marker. Ours is the successor of a common prefix, so lowering its last byte gives that prefix. */
static struct slice marker_before(struct source_rows *rows)
{
    const struct slice marker = rows->query->marker;
    if (!rows->query->marker_inclusive || marker.len == 0) {
        return marker;
    }
    uint8_t *lower = arena_alloc(&rows->arena, marker.len);
    if (lower == NULL || marker.data[marker.len - 1] == 0) {
        return SLICE_EMPTY;
    }
    memcpy(lower, marker.data, marker.len);
    lower[marker.len - 1]--;
    return slice_of(lower, marker.len);
}

static void start_after_marker(struct source_rows *rows)
{
    const struct meta_query *query = rows->query;
    rows->is_in_marker = rows->is_last = false;
    rows->next = (struct remote_listing){ .prefix = query->prefix,
                                          .delimiter = query->delimiter,
                                          .versions = query->type == META_QRY_LIST_VERSIONS,
                                          .after_key = marker_before(rows),
                                          .limit = query->limit + SPARE_ROWS };
}

static bool marker_is_listed(const struct meta_query *query)
{
    const struct slice rest = slice_skip(query->marker, query->prefix.len);
    return slice_starts(query->marker, query->prefix) &&
           (rest.len == 0 || query->delimiter.len == 0 || memmem(rest.data, rest.len, query->delimiter.data, query->delimiter.len) == NULL);
}

void source_rows_init(struct source_rows *rows, const struct listing_sides *sides, const struct meta_query *query)
{
    *rows = (struct source_rows){ .sides = sides, .query = query };
    arena_init(&rows->arena, REMOTE_PAGE_ARENA_BYTES);
    if (query->marker_seq == 0 || !marker_is_listed(query)) {
        start_after_marker(rows);
        return;
    }
    /* A place depends on the newer versions of its key, so the key is read from its start. It comes first under its own name. */
    rows->is_in_marker = true;
    rows->next = (struct remote_listing){ .prefix = query->marker, .versions = true, .limit = HISTORY_ROWS_FIRST };
}

static enum errc row_add(struct source_rows *rows, const struct remote_entry *entry, struct error *e)
{
    const int order = slice_compare(entry->key, enc_slice(&rows->last_key));
    const bool has_place = rows->next.versions && !entry->is_prefix;
    if (order < 0 || (order == 0 && !rows->next.versions && !entry->is_prefix)) {
        return error_set(e, ERRC_CORRUPT, "the source does not list its keys in order");
    }
    if (order == 0 && entry->is_prefix) { /* some stores repeat it on the next page */
        return ERRC_OK;
    }
    struct meta_list_entry *row = &rows->entries[rows->count++];
    *row = (struct meta_list_entry){ .is_prefix = entry->is_prefix, .key = entry->key, .latest = !entry->is_prefix && order > 0 };
    const enum errc rc = entry->is_prefix ? ERRC_OK : source_row_make(rows->sides->cipher, entry, &row->row, e);
    row->row.seq = rows->last_place = has_place ? meta_import_place(entry->mtime_ms, order == 0 ? rows->last_place : 0) : 0;
    enc_reset(&rows->last_key);
    enc_raw(&rows->last_key, entry->key.data, entry->key.len);
    return rc;
}

static bool is_wanted(const struct source_rows *rows, struct slice key)
{
    const int order = slice_compare(key, rows->query->marker);
    if (rows->is_in_marker) {
        return order == 0;
    }
    return order > 0 || (order == 0 && rows->query->marker_inclusive);
}

static enum errc page_take(struct source_rows *rows, const struct remote_page *page, struct error *e)
{
    enum errc rc = ERRC_OK;
    rows->entries = arena_alloc(&rows->arena, (page->count + 1) * sizeof(*rows->entries));
    if (rows->entries == NULL || page->count > META_PROBES_MAX) {
        return error_set(e, ERRC_CORRUPT, "the source has sent a page that is too large");
    }
    for (uint32_t i = 0; i < page->count && rc == ERRC_OK; i++) {
        if (is_wanted(rows, page->entries[i].key)) {
            rc = row_add(rows, &page->entries[i], e);
        }
    }
    rows->is_last = !page->is_truncated;
    remote_listing_follow(&rows->next, page);
    rows->next.limit = REMOTE_PAGE_ROWS_MAX;
    if (rows->is_in_marker && (rows->is_last || rows->count < page->count)) {
        start_after_marker(rows);
    }
    return rc;
}

enum errc source_rows_next(struct source_rows *rows, struct error *e)
{
    struct remote_page page;
    struct arena before = rows->arena; /* it holds the markers */
    rows->count = 0;
    arena_init(&rows->arena, REMOTE_PAGE_ARENA_BYTES);
    const enum errc rc = rows->sides->source(rows->sides->data, &rows->next, &rows->arena, &page, e);
    arena_done(&before);
    if (rc != ERRC_OK) {
        return rc;
    }
    return page_take(rows, &page, e);
}

void source_rows_end(struct source_rows *rows)
{
    arena_done(&rows->arena);
    enc_free(&rows->last_key);
}
