#include "features/migration/source/source_list.h"

#include "common/base/assert.h"
#include "features/migration/source/folder_order.h"
#include "features/migration/source/source_answer.h"
#include "features/migration/source/source_cursor.h"
#include "features/remote/s3_link.h"

#define BUCKET_PAGES_MAX   1000
#define HISTORY_FIRST_ROWS 16 /* the rest of that page is usually other keys with the same prefix */

/* AWS demands max-buckets where the quota exceeds 10,000. Others may refuse a parameter that they do not know, so it comes second. */
enum errc source_buckets(struct remote *source, struct arena *arena, struct enc *buckets, struct error *e)
{
    struct slice token = SLICE_EMPTY;
    bool names_limit = false;
    for (unsigned pages = 0; pages < BUCKET_PAGES_MAX; pages++) {
        struct error cause = ERROR_INIT;
        S3_CALL(call, "GET", SLICE_EMPTY, SLICE_EMPTY);
        if (names_limit) {
            s3_call_param(&call, "max-buckets", slice_str("10000"));
        }
        if (token.len > 0) {
            s3_call_param(&call, "continuation-token", token);
        }
        enum errc rc = remote_call(source, &call, &cause);
        if (call.status == 400 && pages == 0) {
            names_limit = true;
            continue;
        }
        if (rc != ERRC_OK) {
            return error_set(e, rc, "%s", cause.text);
        }
        rc = source_answer_buckets(enc_slice(&call.answer), arena, buckets, &token, e);
        if (rc != ERRC_OK || token.len == 0) {
            return rc;
        }
    }
    return error_set(e, ERRC_CORRUPT, "the source's list of buckets does not end");
}

/* ---- listings ---- */

static enum errc page_fetch_unversioned(struct remote *source, struct remote_listing listing, struct arena *arena, struct remote_page *ret,
                                        struct error *e)
{
    listing.versions = false;
    const enum errc rc = remote_list(source, &listing, arena, ret, e);
    for (uint32_t i = 0; rc == ERRC_OK && i < ret->count; i++) {
        ret->entries[i].version_id = ret->entries[i].is_prefix ? SLICE_EMPTY : slice_str("null");
    }
    ret->lacks_versions = true;
    return rc;
}

static bool is_past_prefix(struct slice key, struct slice prefix)
{
    return slice_compare(key, prefix) > 0 && !slice_starts(key, prefix);
}

/* Keeps the entries that have the prefix and follow `after`. */
static void page_filter(struct remote_page *page, struct slice prefix, struct slice after)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < page->count; i++) {
        const struct slice key = page->entries[i].key;
        page->is_truncated = page->is_truncated && !is_past_prefix(key, prefix);
        if (slice_starts(key, prefix) && slice_compare(key, after) > 0) {
            page->entries[kept++] = page->entries[i];
        }
    }
    page->count = kept;
}

/* MinIO refuses a prefix or marker with a segment such as "..". The listing then starts at the folder above that segment. */
static enum errc page_fetch_wider(struct remote *source, const struct remote_listing *listing, struct arena *arena, struct remote_page *ret,
                                  struct error *e)
{
    struct remote_listing wider = *listing;
    wider.prefix = source_key_plain_start(listing->prefix);
    wider.after_key = source_key_plain_start(listing->after_key);
    wider.limit = REMOTE_PAGE_ROWS_MAX;
    wider.page_count = 0; /* it may pass the same markers again */
    const bool has_moved = wider.after_key.len < listing->after_key.len;
    wider.after_version = has_moved ? SLICE_EMPTY : listing->after_version;
    do {
        const enum errc rc = remote_list(source, &wider, arena, ret, e);
        if (rc != ERRC_OK) {
            return rc;
        }
        page_filter(ret, listing->prefix, has_moved ? listing->after_key : SLICE_EMPTY);
        remote_listing_follow(&wider, ret);
    } while (ret->count == 0 && ret->is_truncated);
    return ERRC_OK;
}

/* Keeps the first entries, and lets the listing continue after them. */
static void page_end_at(struct remote_page *page, uint32_t count)
{
    ASSERT(count > 0 && count <= page->count);
    page->count = count;
    page->is_truncated = true;
    page->next_token = SLICE_EMPTY;
    page->next_key = page->entries[count - 1].key;
    page->next_version = page->entries[count - 1].version_id;
}

/*
 * After a plain marker such as "d/5", MinIO counts keys such as "d-1" against the page's size, and then claims that the listing has
 * ended. With the suffix of its own markers, it lists the rest. At any other service, that suffix could only give fewer entries.
 */
static enum errc end_confirm(struct remote *source, struct remote_listing listing, struct arena *arena, struct remote_page *page,
                             struct error *e)
{
    static const char tag[] = "[minio_cache:";
    const struct slice marker = listing.after_key, rest = slice_skip(marker, listing.prefix.len);
    if (rest.len == 0 || memchr(rest.data, '/', rest.len) == NULL || memmem(marker.data, marker.len, tag, strlen(tag)) != NULL) {
        return ERRC_OK;
    }
    struct enc own_marker = ENC_INIT;
    struct remote_page again;
    enc_format(&own_marker, "%.*s%sv2,return:]", (int)marker.len, (const char *)marker.data, tag);
    listing.after_key = enc_slice(&own_marker);
    const enum errc rc = remote_list(source, &listing, arena, &again, e);
    enc_free(&own_marker);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (again.count > page->count || (again.count == page->count && again.is_truncated)) {
        *page = again;
        return ERRC_OK;
    }
    if (!again.is_truncated) {
        return ERRC_OK;
    }
    page_end_at(page, page->count); /* a shorter page that has a sequel does not confirm the end */
    if (slice_equal(page->next_key, marker) && slice_equal(page->next_version, listing.after_version)) {
        return error_set(e, ERRC_CORRUPT, "the listing does not advance");
    }
    return ERRC_OK;
}

enum errc source_list(struct remote *source, const struct remote_listing *listing, struct arena *arena, struct remote_page *ret,
                      struct error *e)
{
    struct error cause = ERROR_INIT;
    struct remote_listing asked = *listing;
    asked.limit = listing->limit == 0 || listing->limit > REMOTE_PAGE_ROWS_MAX ? REMOTE_PAGE_ROWS_MAX : listing->limit;
    if (asked.deadline_ns == 0) { /* one corrected page can take any number of requests */
        asked.deadline_ns = remote_deadline_ns(source, SOURCE_LISTING_NS_MAX);
    }
    *ret = (struct remote_page){ .count = 0 };
    if (is_past_prefix(asked.after_key, asked.prefix)) {
        return ERRC_OK;
    }
    enum errc rc = remote_list(source, &asked, arena, ret, &cause);
    if (rc == ERRC_UNSUPPORTED && asked.versions) {
        error_clear(&cause);
        rc = page_fetch_unversioned(source, asked, arena, ret, &cause);
    } else if (rc == ERRC_OK && ret->has_folder_order) {
        rc = folder_order_repair(source, &asked, arena, ret, &cause);
    } else if (rc == ERRC_OK && ret->may_be_minio && !ret->is_truncated) {
        rc = end_confirm(source, asked, arena, ret, &cause);
    } else if (rc == ERRC_NOT_FOUND) {
        error_clear(&cause);
        rc = page_fetch_wider(source, &asked, arena, ret, &cause);
    }
    if (rc != ERRC_OK) {
        return error_set(e, rc == ERRC_NOT_FOUND ? ERRC_UNAVAILABLE : rc, "%s", cause.text);
    }
    page_filter(ret, asked.prefix, SLICE_EMPTY);
    if (ret->count > asked.limit) {
        page_end_at(ret, asked.limit);
    }
    return ERRC_OK;
}

enum errc source_versions_adopt(struct remote_page *page, bool is_versioned, struct error *e)
{
    if (is_versioned && page->lacks_versions) {
        return error_set(e, ERRC_UNSUPPORTED, "the bucket has versioning, but the source does not list its versions");
    }
    for (uint32_t i = 0; !is_versioned && page->has_generations && i < page->count; i++) {
        if (page->entries[i].is_latest && !page->entries[i].is_marker) { /* Google numbers every object, even without versioning */
            page->entries[i].version_id = slice_str("null");
        }
    }
    return ERRC_OK;
}

enum errc source_history(struct remote *source, struct slice bucket, struct slice key, struct arena *arena, struct remote_page *ret,
                         struct error *e)
{
    struct source_cursor cursor;
    const bool is_folder = key.len > 0 && key.data[key.len - 1] == '/';
    source_cursor_init(&cursor, bucket, SLICE_EMPTY);
    cursor.listing.prefix = key;
    cursor.listing.delimiter = is_folder ? SLICE_EMPTY : slice_str("/"); /* it spares the source a walk through subfolders */
    cursor.listing.limit = HISTORY_FIRST_ROWS;
    cursor.listing.deadline_ns = remote_deadline_ns(source, SOURCE_LISTING_NS_MAX);
    cursor.only_key = key;
    const enum errc rc = source_cursor_next(&cursor, source, arena, ret, e);
    source_cursor_end(&cursor);
    return rc;
}

static bool segment_is_odd(struct slice segment, bool is_last)
{
    const struct slice trimmed = s3_trim(segment);
    return (segment.len == 0 && !is_last) || slice_equal_str(trimmed, ".") || slice_equal_str(trimmed, "..");
}

struct slice source_key_plain_start(struct slice key)
{
    size_t start = 0;
    for (size_t at = 0; key.len > 0 && at <= key.len; at++) {
        if (at < key.len && key.data[at] == '\0') {
            return slice_of(key.data, start);
        }
        if (at == key.len || key.data[at] == '/' || key.data[at] == '\\') {
            if (segment_is_odd(slice_of(key.data + start, at - start), at == key.len)) {
                return slice_of(key.data, start);
            }
            start = at + 1;
        }
    }
    return key;
}
