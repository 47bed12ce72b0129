#include "features/migration/source/source_cursor.h"

#include "common/base/assert.h"
#include "features/migration/source/source_answer.h"

#include <stdlib.h>

#define CHECKED_PAGE_ROWS 617 /* a prime, so that the pages rarely end where those of the copy did */

void source_cursor_init(struct source_cursor *cursor, struct slice bucket, struct slice after_key)
{
    *cursor = (struct source_cursor){ .listing = { .bucket = bucket, .versions = true }, .page.is_truncated = true };
    arena_init(&cursor->arena, REMOTE_PAGE_ARENA_BYTES);
    cursor->listing.after_key = arena_copy(&cursor->arena, after_key);
}

void source_cursor_end(struct source_cursor *cursor)
{
    page_overlap_end(&cursor->overlap);
    arena_done(&cursor->arena);
}

/* Some services begin a page with the key or version that it was to follow. */
static bool is_repeated(const struct remote_listing *listing, const struct remote_entry *entry)
{
    return slice_equal(entry->key, listing->after_key) &&
           (listing->after_version.len == 0 || slice_equal(entry->version_id, listing->after_version));
}

static enum errc page_turn(struct source_cursor *cursor, struct remote *source, struct error *e)
{
    struct arena previous = cursor->arena;
    arena_init(&cursor->arena, REMOTE_PAGE_ARENA_BYTES);
    if (cursor->checks_pages) {
        cursor->listing.limit = CHECKED_PAGE_ROWS;
    }
    enum errc rc = source_list(source, &cursor->listing, &cursor->arena, &cursor->page, e);
    if (rc == ERRC_OK && cursor->checks_pages) {
        rc = page_overlap_check(&cursor->overlap, source, &cursor->listing, &cursor->page, e);
    }
    cursor->lacks_versions |= cursor->page.lacks_versions;
    cursor->has_generations |= cursor->page.has_generations;
    cursor->at = 0;
    while (rc == ERRC_OK && cursor->at < cursor->page.count && is_repeated(&cursor->listing, &cursor->page.entries[cursor->at])) {
        cursor->at++;
    }
    if (rc == ERRC_OK) { /* the markers of a refused page are not in the arena */
        remote_listing_follow(&cursor->listing, &cursor->page);
    }
    cursor->listing.limit = REMOTE_PAGE_ROWS_MAX;
    arena_done(&previous);
    return rc;
}

static enum errc too_many(struct error *e)
{
    return error_set(e, ERRC_LIMIT, "a key at the source has too many versions");
}

/* MinIO starts a key again if the marker's version was deleted. IsLatest alone is no proof, and would drop the newest versions. */
static bool page_restarts_key(const struct remote_page *page, const struct enc *entries)
{
    const struct remote_entry *known = (const void *)entries->data;
    for (size_t k = 0; k < entries->len / sizeof(*known); k++) {
        for (uint32_t i = 0; i < page->count && slice_equal(page->entries[i].key, known[k].key); i++) {
            if (slice_equal(page->entries[i].version_id, known[k].version_id)) {
                return true;
            }
        }
    }
    return false;
}

static enum errc history_collect(struct source_cursor *cursor, struct remote *source, struct arena *arena, struct enc *entries,
                                 struct error *e)
{
    struct slice key = cursor->only_key;
    while (cursor->at < cursor->page.count || cursor->page.is_truncated) {
        if (cursor->at == cursor->page.count) {
            const enum errc rc = page_turn(cursor, source, e);
            if (rc != ERRC_OK) {
                return rc;
            }
            continue;
        }
        struct remote_entry entry = cursor->page.entries[cursor->at];
        if (key.len > 0 && !slice_equal(entry.key, key)) {
            break;
        }
        if (entry.is_prefix) {
            return error_set(e, ERRC_CORRUPT, "the source lists a common prefix in place of versions");
        }
        if (cursor->at == 0 && entry.is_latest && page_restarts_key(&cursor->page, entries)) {
            enc_reset(entries);
        }
        if (entries->len == 0) {
            key = arena_copy(arena, entry.key);
        }
        entry.key = key;
        if (key.data == NULL || entries->len > SOURCE_HISTORY_ARENA_BYTES || !remote_entry_keep(arena, &entry)) {
            return too_many(e);
        }
        enc_raw(entries, &entry, sizeof(entry));
        cursor->at++;
    }
    return ERRC_OK;
}

static int newest_generation_first(const void *left, const void *right)
{
    const struct remote_entry *a = left, *b = right;
    if (a->is_latest != b->is_latest) {
        return a->is_latest ? -1 : 1;
    }
    if (a->mtime_ms != b->mtime_ms) {
        return a->mtime_ms > b->mtime_ms ? -1 : 1;
    }
    return slice_compare(b->version_id, a->version_id);
}

/* Google has no delete markers: a deleted key just has no live version. Without a marker, its copy would come back to life. */
static void history_order_generations(struct remote_page *history, struct arena *arena)
{
    qsort(history->entries, history->count, sizeof(*history->entries), newest_generation_first);
    const struct remote_entry newest = history->entries[0];
    if (newest.is_latest) {
        return;
    }
    memmove(history->entries + 1, history->entries, history->count++ * sizeof(newest));
    const char *id = arena_format(arena, "%.*s-deleted", (int)newest.version_id.len, (const char *)newest.version_id.data);
    history->entries[0] = (struct remote_entry){ .key = newest.key,
                                                 .is_marker = true,
                                                 .is_latest = true,
                                                 .version_id = slice_str(id != NULL ? id : "deleted"),
                                                 .mtime_ms = newest.mtime_ms };
}

static enum errc history_keep(const struct enc *entries, struct arena *arena, struct remote_page *ret, struct error *e)
{
    ret->entries = arena_alloc(arena, entries->len + (ret->has_generations ? sizeof(*ret->entries) : 0));
    if (ret->entries == NULL) {
        return too_many(e);
    }
    memcpy(ret->entries, entries->data, entries->len);
    ret->count = (uint32_t)(entries->len / sizeof(*ret->entries));
    ASSERT(slice_equal(ret->entries[0].key, ret->entries[ret->count - 1].key));
    if (ret->has_generations) {
        history_order_generations(ret, arena);
    }
    return ERRC_OK;
}

enum errc source_cursor_next(struct source_cursor *cursor, struct remote *source, struct arena *arena, struct remote_page *ret_history,
                             struct error *e)
{
    struct enc entries = ENC_INIT;
    enum errc rc = history_collect(cursor, source, arena, &entries, e);
    *ret_history = (struct remote_page){ .lacks_versions = cursor->lacks_versions, .has_generations = cursor->has_generations };
    if (rc == ERRC_OK && entries.len > 0) {
        rc = history_keep(&entries, arena, ret_history, e);
    }
    enc_free(&entries);
    return rc;
}
