#include "features/migration/source/folder_order.h"

#include "features/migration/source/source_answer.h"
#include "features/remote/s3_link.h"

struct repair {
    struct remote *source;
    const struct remote_listing *listing;
    struct arena scratch;
    struct remote_page found; /* at the current place; in `scratch` */
    struct error *e;
};

static bool is_passed(const struct remote_listing *listing, struct slice key)
{
    const int order = slice_compare(key, listing->after_key);
    return order < 0 || (order == 0 && listing->after_version.len == 0);
}

/* A whole page of keys such as "d-1" can hide the key "d" even from its own listing. */
static enum errc hidden_key_check(const struct repair *repair, struct slice key)
{
    struct error cause = ERROR_INIT;
    S3_CALL(call, "HEAD", repair->listing->bucket, key);
    const enum errc rc = remote_call(repair->source, &call, &cause);
    if (rc == ERRC_OK || s3_call_answer_header(&call, "x-amz-delete-marker").len > 0) {
        return error_set(repair->e, ERRC_UNSUPPORTED, "SeaweedFS cannot list a key that more than %d others begin with; rename '%.*s'",
                         REMOTE_PAGE_ROWS_MAX, (int)key.len, (const char *)key.data);
    }
    return rc == ERRC_NOT_FOUND ? ERRC_OK : error_set(repair->e, rc, "%s", cause.text);
}

/* Finds the versions of the key `stem`. *ret_has_lower: some key continues it with a character below the slash. */
static enum errc stem_list(struct repair *repair, struct slice stem, bool *ret_has_lower)
{
    struct remote_listing listing = *repair->listing;
    struct remote_page *found = &repair->found;
    listing.prefix = stem;
    listing.delimiter = slice_str("/");
    listing.limit = REMOTE_PAGE_ROWS_MAX;
    const enum errc rc = remote_list(repair->source, &listing, &repair->scratch, found, repair->e);
    if (rc != ERRC_OK) {
        return rc;
    }
    uint32_t own_count = 0;
    bool is_complete = !found->is_truncated;
    for (uint32_t i = 0; i < found->count; i++) {
        const struct remote_entry entry = found->entries[i];
        if (slice_equal(entry.key, stem) && !entry.is_prefix) {
            found->entries[own_count++] = entry;
        } else if (entry.key.len > stem.len) {
            *ret_has_lower = *ret_has_lower || entry.key.data[stem.len] < '/';
            is_complete = is_complete || entry.key.data[stem.len] > '/';
        }
    }
    found->count = own_count;
    return own_count > 0 || is_complete || slice_compare(stem, listing.after_key) <= 0 ? ERRC_OK : hidden_key_check(repair, stem);
}

/* Finds the first keys that continue `stem` with a character below the slash. */
static enum errc lower_list(struct repair *repair, struct slice stem)
{
    struct remote_listing listing = *repair->listing;
    struct enc prefix = ENC_INIT;
    enum errc rc = ERRC_OK;
    enc_raw(&prefix, stem.data, stem.len);
    uint8_t *next = enc_reserve(&prefix, 1);
    listing.prefix = enc_slice(&prefix);
    for (*next = '\t'; *next < '/' && rc == ERRC_OK && repair->found.count == 0; ++*next) {
        rc = source_list(repair->source, &listing, &repair->scratch, &repair->found, repair->e);
    }
    enc_free(&prefix);
    return rc;
}

static enum errc place_list(struct repair *repair, const struct remote_entry *last, size_t len)
{
    const struct slice stem = slice_of(last->key.data, len), after = repair->listing->after_key;
    const bool is_whole = len == last->key.len;
    const bool enters_folder = !is_whole && last->key.data[len] == '/' && slice_compare(after, slice_of(stem.data, len + 1)) < 0;
    const bool may_be_key = (is_whole ? !last->is_prefix : last->key.data[len] <= '/') && !is_passed(repair->listing, stem);
    bool has_lower = slice_starts(after, stem);
    if (len == 0 || stem.data[len - 1] == '/' || (!may_be_key && !enters_folder)) {
        return ERRC_OK;
    }
    const enum errc rc = stem_list(repair, stem, &has_lower);
    return rc == ERRC_OK && enters_folder && has_lower ? lower_list(repair, stem) : rc;
}

/* The page keeps what precedes the found entries, and ends with as many of them as it has room for. */
static bool page_splice(struct remote_page *page, const struct remote_page *found, struct arena *arena)
{
    uint32_t count = 0;
    while (count < page->count && slice_compare(page->entries[count].key, found->entries[0].key) < 0) {
        count++;
    }
    for (uint32_t i = 0; i < found->count && count < page->count; i++, count++) {
        page->entries[count] = found->entries[i];
        if (!remote_answer_keep(arena, &page->entries[count].key) || !remote_entry_keep(arena, &page->entries[count])) {
            return false;
        }
    }
    page->count = count;
    page->next_key = page->entries[count - 1].key;
    page->next_version = page->entries[count - 1].version_id;
    return true;
}

static enum errc versions_repair(struct repair *repair, struct arena *arena, struct remote_page *page)
{
    const struct remote_entry last = page->entries[page->count - 1];
    enum errc rc = ERRC_OK;
    for (size_t len = repair->listing->prefix.len; len <= last.key.len && rc == ERRC_OK && repair->found.count == 0; len++) {
        arena_init(&repair->scratch, REMOTE_PAGE_ARENA_BYTES);
        rc = place_list(repair, &last, len);
        if (rc == ERRC_OK && repair->found.count > 0 && !page_splice(page, &repair->found, arena)) {
            rc = error_set(repair->e, ERRC_LIMIT, "the source's answer is too large");
        }
        arena_done(&repair->scratch);
    }
    return rc;
}

/* ListObjects also reads its marker in folder order, so the objects are taken from the versions. The page may become empty. */
static enum errc objects_list(struct remote *source, struct remote_listing listing, struct arena *arena, struct remote_page *page,
                              struct error *e)
{
    uint32_t kept = 0;
    listing.versions = true;
    listing.after_version = SLICE_EMPTY;
    const enum errc rc = source_list(source, &listing, arena, page, e);
    for (uint32_t i = 0; rc == ERRC_OK && i < page->count; i++) {
        if (page->entries[i].is_prefix || (page->entries[i].is_latest && !page->entries[i].is_marker)) {
            page->entries[kept] = page->entries[i];
            page->entries[kept++].version_id = SLICE_EMPTY;
        }
    }
    page->count = kept;
    page->next_version = SLICE_EMPTY;
    return rc;
}

static enum errc gaps_fill(struct remote *source, struct remote_listing listing, struct arena *arena, struct remote_page *page,
                           struct error *e)
{
    struct repair repair = { .source = source, .listing = &listing, .e = e };
    if (listing.prefix.len > KEY_BYTES_MAX) { /* this bounds the recursion */
        return error_set(e, ERRC_CORRUPT, "the source lists a key that is too long");
    }
    if (page->count > 0 && slice_compare(page->entries[0].key, listing.prefix) < 0) { /* the prefix "d." also finds "d.versions" */
        listing.after_key = page->entries[0].key;
        listing.after_version = SLICE_EMPTY;
        listing.keeps_marker = true;
        const enum errc rc = remote_list(source, &listing, arena, page, e);
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    if (page->is_truncated && page->count == 0) { /* without a last key, the places of skipped keys are unknown */
        return error_set(e, ERRC_CORRUPT, "SeaweedFS sends an empty page in the middle of a listing, which may skip keys");
    }
    return page->is_truncated ? versions_repair(&repair, arena, page) : ERRC_OK;
}

/* For a null version of several chunks, the listing has an ETag of the chunks, which no other request shows. */
static enum errc etag_correct(struct remote *source, struct slice bucket, struct remote_entry *entry, struct arena *arena, struct error *e)
{
    struct error cause = ERROR_INIT;
    struct source_object object;
    if (!slice_equal_str(entry->version_id, "null") || entry->is_marker ||
        (entry->etag.len > 0 && memchr(entry->etag.data, '-', entry->etag.len) == NULL)) {
        return ERRC_OK;
    }
    if (source_key_plain_start(entry->key).len < entry->key.len) { /* its HEAD would ask for this listing again */
        return ERRC_OK;
    }
    const struct source_request request = { .bucket = bucket,
                                            .key = entry->key,
                                            .version_id = entry->is_latest ? SLICE_EMPTY : entry->version_id };
    const enum errc rc = source_head(source, &request, arena, &object, &cause);
    if (rc == ERRC_OK) {
        entry->etag = object.etag;
    }
    return rc == ERRC_UNAVAILABLE || rc == ERRC_CANCELED ? error_set(e, rc, "%s", cause.text) : ERRC_OK;
}

enum errc folder_order_repair(struct remote *source, const struct remote_listing *listing, struct arena *arena, struct remote_page *page,
                              struct error *e)
{
    if (!listing->versions) {
        return page->is_truncated || listing->after_key.len > 0 ? objects_list(source, *listing, arena, page, e) : ERRC_OK;
    }
    enum errc rc = page->is_truncated ? gaps_fill(source, *listing, arena, page, e) : ERRC_OK;
    for (uint32_t i = 0; rc == ERRC_OK && i < page->count; i++) {
        rc = etag_correct(source, listing->bucket, &page->entries[i], arena, e);
    }
    return rc;
}
