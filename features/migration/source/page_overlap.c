#include "features/migration/source/page_overlap.h"

#include "common/base/assert.h"
#include "features/remote/remote_answer.h"

#define OVERLAP_ROWS 4 /* the page's last entry and the next, even if the service repeats its marker */
#define OVERLAP_PAGES_MAX 1000

static bool page_has(const struct remote_page *page, struct slice key, struct slice version_id)
{
    for (uint32_t i = 0; i < page->count; i++) {
        if (slice_equal(page->entries[i].key, key) && slice_equal(page->entries[i].version_id, version_id)) {
            return true;
        }
    }
    return false;
}

static enum errc gap_report(struct slice key, struct error *e)
{
    return error_set(e, ERRC_CONFLICT, "its listing skips versions, unless someone is still writing there: see the key '%.*s'",
                     (int)key.len, (const char *)key.data);
}

static struct remote_listing listing_before_end(struct remote_listing listing, const struct remote_page *page)
{
    listing.limit = OVERLAP_ROWS;
    if (page->count > 1) {
        const struct remote_entry *last = &page->entries[page->count - 1], *before = last - 1;
        listing.after_key = before->key;
        listing.after_version = slice_equal(before->key, last->key) ? before->version_id : SLICE_EMPTY;
    }
    return listing;
}

static void successor_note(struct page_overlap *overlap, const struct remote_page *page, const struct remote_page *across)
{
    const struct remote_entry *last = &page->entries[page->count - 1];
    for (uint32_t i = 0; i < across->count && overlap->key.len == 0; i++) {
        const struct remote_entry *entry = &across->entries[i];
        if (slice_compare(entry->key, last->key) >= 0 && !page_has(page, entry->key, entry->version_id)) {
            enc_raw(&overlap->key, entry->key.data, entry->key.len);
            enc_raw(&overlap->version_id, entry->version_id.data, entry->version_id.len);
        }
    }
}

/* A truncated answer can be short or empty. It proves nothing, so the listing goes on until it has passed the end of the page. */
static enum errc successor_find(struct page_overlap *overlap, struct remote *source, struct remote_listing listing,
                                const struct remote_page *page, struct error *e)
{
    ASSERT(page->count > 0);
    ASSERT(overlap->key.len == 0);
    const struct remote_entry *last = &page->entries[page->count - 1];
    REMOTE_SCRATCH(scratch);
    bool has_seen_last = false, has_passed_last = false;
    for (unsigned i = 0; i < OVERLAP_PAGES_MAX && !has_passed_last; i++) {
        struct remote_page across;
        const enum errc rc = source_list(source, &listing, &scratch, &across, e);
        if (rc != ERRC_OK) {
            return rc;
        }
        successor_note(overlap, page, &across);
        has_seen_last = has_seen_last || page_has(&across, last->key, last->version_id);
        has_passed_last = overlap->key.len > 0 || !across.is_truncated;
        remote_listing_follow(&listing, &across);
    }
    if (!has_passed_last || !has_seen_last) {
        return gap_report(last->key, e);
    }
    return overlap->key.len > 0 && !page->is_truncated ? gap_report(enc_slice(&overlap->key), e) : ERRC_OK;
}

enum errc page_overlap_check(struct page_overlap *overlap, struct remote *source, const struct remote_listing *listing,
                             const struct remote_page *page, struct error *e)
{
    ASSERT(listing->versions);
    if (page->count == 0 && page->is_truncated) {
        return ERRC_OK;
    }
    if (overlap->key.len > 0 && !page_has(page, enc_slice(&overlap->key), enc_slice(&overlap->version_id))) {
        return gap_report(enc_slice(&overlap->key), e);
    }
    enc_reset(&overlap->key);
    enc_reset(&overlap->version_id);
    if (page->count == 0) {
        return ERRC_OK;
    }
    return successor_find(overlap, source, listing_before_end(*listing, page), page, e);
}

void page_overlap_end(struct page_overlap *overlap)
{
    enc_free(&overlap->key);
    enc_free(&overlap->version_id);
}
