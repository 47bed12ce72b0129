#include "features/remote/remote_listing.h"

#include "common/base/crc64nvme.h"
#include "features/remote/remote_answer.h"
#include "features/remote/s3_link.h"
#include "gateway/s3/s3_time.h"
#include "gateway/s3/s3_uri.h"

#include <stdio.h>
#include <stdlib.h>

#define REPEATS_MAX 2 /* MinIO starts a key again if the marker's version was deleted, and then repeats its earlier markers */

struct ranked_entry {
    struct remote_entry entry;
    uint32_t position; /* in the document */
};

static void param_add(struct s3_call *call, const char *name, struct slice value)
{
    if (value.len > 0) {
        s3_call_param(call, name, value);
    }
}

void remote_listing_ask(const struct remote_listing *listing, struct s3_call *call)
{
    const bool has_marker = listing->keeps_marker || slice_starts(listing->after_key, listing->prefix);
    const struct slice key = has_marker ? listing->after_key : SLICE_EMPTY, version = key.len > 0 ? listing->after_version : SLICE_EMPTY;
    const uint32_t limit = listing->limit > 0 ? listing->limit : REMOTE_PAGE_ROWS_MAX;
    char digits[16];
    if (listing->versions) {
        s3_call_param(call, "versions", listing->has_generations ? slice_str("true") : SLICE_EMPTY);
        param_add(call, listing->has_generations ? "marker" : "key-marker", key);
        param_add(call, listing->has_generations ? "generation-marker" : "version-id-marker", version);
    } else if (listing->uses_tokens) {
        param_add(call, "list-type", slice_str("2"));
        param_add(call, "continuation-token", listing->token);
        param_add(call, "start-after", listing->token.len > 0 ? SLICE_EMPTY : key);
    } else {
        param_add(call, "marker", key);
    }
    /* For a limit of 1, MinIO looks only at the object that is named like the prefix. */
    (void)snprintf(digits, sizeof(digits), "%u", limit > 1 ? limit : 2);
    param_add(call, "max-keys", slice_str(digits));
    param_add(call, "encoding-type", slice_str("url")); /* XML cannot carry every key */
    s3_call_param(call, "prefix", listing->prefix);     /* even if empty: a policy's condition may ask for it */
    param_add(call, "delimiter", listing->delimiter);
}

/* ---- entries ---- */

static bool has(const struct s3_xml_node *node, const char *name)
{
    return s3_xml_child(node, name) != NULL;
}

static struct slice either_text(const struct s3_xml_node *node, const char *name, const char *other_name)
{
    return s3_xml_child_text(node, has(node, name) ? name : other_name);
}

static bool flag_parse(const struct s3_xml_node *node, const char *name, bool *ret)
{
    *ret = slice_equal_str(s3_xml_child_text(node, name), "true");
    return *ret || slice_equal_str(s3_xml_child_text(node, name), "false");
}

static bool is_entry(const struct s3_xml_node *node)
{
    return remote_answer_is_named(node, "Version") || remote_answer_is_named(node, "Contents") ||
           remote_answer_is_named(node, "DeleteMarker") || remote_answer_is_named(node, "CommonPrefixes");
}

static bool version_parse(const struct s3_xml_node *node, struct remote_entry *entry)
{
    return flag_parse(node, "IsLatest", &entry->is_latest) && (has(node, "VersionId") || has(node, "Generation")) &&
           remote_answer_version(either_text(node, "VersionId", "Generation"), &entry->version_id);
}

static bool entry_parse(const struct s3_xml_node *node, bool is_encoded, struct arena *scratch, struct remote_entry *ret)
{
    *ret = (struct remote_entry){ .is_prefix = remote_answer_is_named(node, "CommonPrefixes"),
                                  .is_marker = remote_answer_is_named(node, "DeleteMarker") };
    ret->key = s3_xml_child_text(node, ret->is_prefix ? "Prefix" : "Key");
    if (ret->key.len == 0 || (is_encoded && s3_uri_decode_arena(scratch, ret->key, true, &ret->key) != ERRC_OK)) {
        return false;
    }
    if (ret->is_prefix) {
        return true;
    }
    ret->is_latest = true;
    if (!s3_time_parse_iso(s3_xml_child_text(node, "LastModified"), &ret->mtime_ms) ||
        (!remote_answer_is_named(node, "Contents") && !version_parse(node, ret))) {
        return false;
    }
    if (ret->is_marker) {
        return true;
    }
    ret->storage_class = remote_answer_class(s3_xml_child_text(node, "StorageClass"));
    return remote_answer_number(s3_xml_child_text(node, "Size"), &ret->size) && has(node, "ETag") &&
           remote_answer_etag(s3_xml_child_text(node, "ETag"), &ret->etag);
}

bool remote_entry_keep(struct arena *arena, struct remote_entry *entry)
{
    return remote_answer_keep(arena, &entry->version_id) && remote_answer_keep(arena, &entry->etag) &&
           remote_answer_keep(arena, &entry->storage_class);
}

static int ranked_compare(const void *left, const void *right)
{
    const struct ranked_entry *a = left, *b = right;
    const int order = slice_compare(a->entry.key, b->entry.key);
    return order != 0 ? order : (a->position > b->position) - (a->position < b->position);
}

static bool is_newer(const struct remote_entry *a, const struct remote_entry *b)
{
    return a->is_latest != b->is_latest ? a->is_latest : a->mtime_ms > b->mtime_ms;
}

/* Some services list all delete markers before or after all versions. Two such runs are merged by time; any other order is kept. */
static void history_order(const struct ranked_entry *rows, uint32_t count, struct remote_entry *out)
{
    uint32_t border = count, border_count = 0;
    for (uint32_t i = 1; i < count; i++) {
        if (rows[i].entry.is_marker != rows[i - 1].entry.is_marker) {
            border = border_count++ == 0 ? i : count;
        }
    }
    for (uint32_t first = 0, second = border; first < border || second < count;) {
        const bool takes_second = second < count && (first == border || is_newer(&rows[second].entry, &rows[first].entry));
        *out++ = rows[takes_second ? second++ : first++].entry;
    }
}

static void page_order(struct ranked_entry *rows, struct remote_page *page)
{
    qsort(rows, page->count, sizeof(*rows), ranked_compare);
    for (uint32_t first = 0, end = 0; first < page->count; first = end) {
        while (end < page->count && slice_equal(rows[end].entry.key, rows[first].entry.key)) {
            end++;
        }
        history_order(rows + first, end - first, page->entries + first);
    }
}

/* ---- pages ---- */

/* Ceph 16 confirms the encoding but leaves its markers unencoded, and the wrong reading would skip keys. Empty: neither is certain. */
static struct slice marker_decode(struct slice raw, struct slice after, struct slice last, struct arena *scratch)
{
    struct slice decoded;
    if (slice_equal(raw, last) || s3_uri_decode_arena(scratch, raw, true, &decoded) != ERRC_OK || slice_equal(raw, decoded)) {
        return raw;
    }
    if (last.len > 0) {
        const bool names_last =
            slice_starts(decoded, last) && (decoded.len == last.len || slice_starts(slice_skip(decoded, last.len), slice_str("[minio")));
        return names_last ? decoded : SLICE_EMPTY;
    }
    /* After an empty page, the lower of the readings that advance skips nothing. */
    const bool is_raw_lower = slice_compare(raw, decoded) < 0;
    return is_raw_lower == (slice_compare(is_raw_lower ? raw : decoded, after) > 0) ? raw : decoded;
}

static uint64_t markers_hash(const struct remote_page *page)
{
    const struct slice markers[] = { page->next_key, page->next_version, page->next_token };
    uint64_t hash = 0;
    for (size_t i = 0; i < sizeof(markers) / sizeof(markers[0]); i++) {
        hash = crc64nvme_update(hash, &markers[i].len, sizeof(markers[i].len));
        if (markers[i].len > 0) {
            hash = crc64nvme_update(hash, markers[i].data, markers[i].len);
        }
    }
    return hash;
}

/* False: the listing does not advance. */
static bool sequel_parse(const struct remote_listing *listing, const struct s3_xml_node *root, bool is_encoded, struct arena *scratch,
                         struct remote_page *page)
{
    const struct remote_entry last = page->count > 0 ? page->entries[page->count - 1] : (struct remote_entry){ .size = 0 };
    const struct slice marker = either_text(root, "NextKeyMarker", "NextMarker");
    page->next_key = is_encoded ? marker_decode(marker, listing->after_key, last.key, scratch) : marker;
    page->next_version = either_text(root, "NextVersionIdMarker", "NextGenerationMarker");
    /* Without a version, the key's marker would skip its older versions. */
    if (page->next_key.len == 0 || (page->next_version.len == 0 && last.version_id.len > 0)) {
        page->next_key = last.key;
        page->next_version = last.version_id;
    }
    page->next_token = listing->uses_tokens && !listing->versions ? s3_xml_child_text(root, "NextContinuationToken") : SLICE_EMPTY;
    if (page->next_token.len > 0) {
        return !slice_equal(page->next_token, listing->token);
    }
    return page->next_key.len > 0 &&
           !(slice_equal(page->next_key, listing->after_key) && slice_equal(page->next_version, listing->after_version));
}

static enum errc page_parse(const struct remote_listing *listing, const struct s3_xml_node *root, struct ranked_entry *rows,
                            struct arena *scratch, struct remote_page *page, struct error *e)
{
    const bool is_encoded = s3_name_equal(s3_xml_child_text(root, "EncodingType"), "url"); /* some ignore the parameter */
    for (const struct s3_xml_node *node = root->child; node != NULL; node = node->next) {
        rows[page->count].position = page->count;
        if (is_entry(node) && !entry_parse(node, is_encoded, scratch, &rows[page->count++].entry)) {
            return error_set(e, ERRC_CORRUPT, "the listing has an incomplete or invalid entry");
        }
    }
    page_order(rows, page);
    if (!flag_parse(root, "IsTruncated", &page->is_truncated)) {
        return error_set(e, ERRC_CORRUPT, "the listing does not say whether it is complete (no element IsTruncated)");
    }
    if (listing->repeat_count > REPEATS_MAX || (page->is_truncated && !sequel_parse(listing, root, is_encoded, scratch, page))) {
        return error_set(e, ERRC_CORRUPT, "the listing does not advance");
    }
    return ERRC_OK;
}

static bool page_keep(struct arena *arena, struct remote_page *page)
{
    for (uint32_t i = 0; i < page->count; i++) {
        if (!remote_answer_keep(arena, &page->entries[i].key) || !remote_entry_keep(arena, &page->entries[i])) {
            return false;
        }
    }
    return remote_answer_keep(arena, &page->next_key) && remote_answer_keep(arena, &page->next_version) &&
           remote_answer_keep(arena, &page->next_token);
}

enum errc remote_listing_read(const struct remote_listing *listing, struct slice xml, struct arena *arena, struct remote_page *ret,
                              struct error *e)
{
    REMOTE_SCRATCH(scratch);
    size_t room = 1;
    const struct s3_xml_node *root = remote_answer_tree(xml, &scratch);
    /* Google lists versions in a ListBucketResult. */
    const bool is_google = has(root, "GenerationMarker") || has(s3_xml_child(root, "Version"), "Generation");
    const bool has_versions = is_google || !remote_answer_is_named(root, "ListBucketResult") || has(root, "Version");
    *ret =
        (struct remote_page){ .has_generations = is_google && remote_answer_is_named(root, "ListBucketResult") && !has(root, "KeyMarker") };
    if (root == NULL || !slice_starts(slice_str(root->name), slice_str("List")) ||
        (!listing->versions && remote_answer_is_named(root, "ListVersionsResult"))) {
        return error_set(e, ERRC_CORRUPT, "the answer is not a listing");
    }
    if (listing->versions && (has(root, "Contents") || !(has_versions || listing->has_generations))) {
        return error_set(e, ERRC_UNSUPPORTED, "the service cannot list versions");
    }
    for (const struct s3_xml_node *node = root->child; node != NULL; node = node->next) {
        room += is_entry(node);
    }
    struct ranked_entry *rows = arena_alloc(&scratch, room * sizeof(*rows));
    ret->entries = arena_alloc(arena, room * sizeof(*ret->entries));
    const bool has_room = rows != NULL && ret->entries != NULL;
    if (has_room && page_parse(listing, root, rows, &scratch, ret, e) != ERRC_OK) {
        return ERRC_CORRUPT;
    }
    return has_room && page_keep(arena, ret) ? ERRC_OK : error_set(e, ERRC_LIMIT, "the listing is too large");
}

/* A listing may have any number of pages, even empty ones. Brent's method finds a cycle of any length with one saved page. */
void remote_listing_follow(struct remote_listing *listing, const struct remote_page *page)
{
    listing->after_key = page->next_key;
    listing->after_version = page->next_version;
    listing->token = page->next_token;
    listing->has_generations = page->has_generations;
    const uint64_t count = ++listing->page_count, hash = markers_hash(page);
    const bool is_power_of_two = (count & (count - 1)) == 0;
    if (count > 1 && hash == listing->seen_markers_hash) {
        listing->repeat_count++;
    } else if (is_power_of_two) {
        listing->seen_markers_hash = hash;
        listing->repeat_count = 0;
    }
}

bool remote_listing_advance(struct remote_listing *listing, const struct remote_page *page, struct arena *room)
{
    remote_listing_follow(listing, page);
    arena_done(room);
    arena_init(room, REMOTE_PAGE_ARENA_BYTES);
    listing->after_key = arena_copy(room, page->next_key);
    listing->after_version = arena_copy(room, page->next_version);
    listing->token = arena_copy(room, page->next_token);
    return page->is_truncated;
}
