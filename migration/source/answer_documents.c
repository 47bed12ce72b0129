/* Parses a source's XML documents: listings, buckets, tags and parts. */
#include "gateway/s3/s3_tags.h"
#include "gateway/s3/s3_time.h"
#include "gateway/s3/s3_uri.h"
#include "migration/source/source_answer.h"

#include <stdlib.h>

#define DOCUMENT_BYTES_MAX (8u << 20)
#define SCRATCH_BYTES      (48u << 20)
#define SCRATCH(name)      __attribute__((cleanup(arena_done))) struct arena name = { .limit_bytes = SCRATCH_BYTES }

struct ranked_entry {
    struct source_entry entry;
    uint32_t position; /* in the document */
};

/* NULL: the document is malformed. */
static const struct s3_xml_node *root_parse(struct slice xml, struct arena *scratch)
{
    struct s3_error_info refusal = S3_ERROR_INFO_INIT;
    struct s3_xml_node *root;
    return s3_xml_tree_read(scratch, xml, DOCUMENT_BYTES_MAX, &root, &refusal) == S3_ERROR_NONE ? root : NULL;
}

static bool is_named(const struct s3_xml_node *node, const char *name)
{
    return node != NULL && strcmp(node->name, name) == 0;
}

static enum errc too_large(struct error *e)
{
    return error_set(e, ERRC_LIMIT, "the source's answer is too large");
}

/* ---- listings ---- */

/* Some services ignore encoding-type, and then do not confirm it. */
static bool key_parse(const struct s3_xml_node *node, const char *name, bool is_encoded, struct arena *scratch, struct slice *ret)
{
    *ret = s3_xml_child_text(node, name);
    return !is_encoded || s3_uri_decode_arena(scratch, *ret, true, ret) == ERRC_OK;
}

static bool is_entry(const struct s3_xml_node *node)
{
    return is_named(node, "Version") || is_named(node, "Contents") || is_named(node, "DeleteMarker") || is_named(node, "CommonPrefixes");
}

static bool entry_parse(const struct s3_xml_node *node, bool is_encoded, struct arena *scratch, struct source_entry *ret)
{
    const bool is_object = is_named(node, "Contents");
    *ret = (struct source_entry){ .is_prefix = is_named(node, "CommonPrefixes"), .is_marker = is_named(node, "DeleteMarker") };
    if (!key_parse(node, ret->is_prefix ? "Prefix" : "Key", is_encoded, scratch, &ret->key) || ret->key.len == 0) {
        return false;
    }
    if (ret->is_prefix) {
        return true;
    }
    ret->is_latest = is_object || slice_equal_str(s3_xml_child_text(node, "IsLatest"), "true");
    if (!s3_time_parse_iso(s3_xml_child_text(node, "LastModified"), &ret->mtime_ms) ||
        (!is_object && !source_answer_version(s3_xml_child_text(node, "VersionId"), &ret->version_id))) {
        return false;
    }
    if (ret->is_marker) {
        return true;
    }
    ret->storage_class = source_answer_class(s3_xml_child_text(node, "StorageClass"));
    return source_answer_number(s3_xml_child_text(node, "Size"), &ret->size) &&
           source_answer_etag(s3_xml_child_text(node, "ETag"), &ret->etag);
}

static int ranked_compare(const void *left, const void *right)
{
    const struct ranked_entry *a = left, *b = right;
    const int order = slice_compare(a->entry.key, b->entry.key);
    return order != 0 ? order : (a->position > b->position) - (a->position < b->position);
}

static bool is_newer(const struct source_entry *a, const struct source_entry *b)
{
    return a->is_latest != b->is_latest ? a->is_latest : a->mtime_ms > b->mtime_ms;
}

/* Some services list all delete markers before or after all versions. Two such runs are merged by time; any other order is kept. */
static void history_order(const struct ranked_entry *rows, uint32_t count, struct source_entry *out)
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

static void page_order(struct ranked_entry *rows, struct source_page *page)
{
    qsort(rows, page->count, sizeof(*rows), ranked_compare);
    for (uint32_t first = 0, end = 0; first < page->count; first = end) {
        while (end < page->count && slice_equal(rows[end].entry.key, rows[first].entry.key)) {
            end++;
        }
        history_order(rows + first, end - first, page->entries + first);
    }
}

static bool sequel_parse(const struct s3_xml_node *root, bool is_encoded, struct arena *scratch, struct source_page *page)
{
    const struct slice truncated = s3_xml_child_text(root, "IsTruncated");
    page->is_truncated = slice_equal_str(truncated, "true");
    if (!page->is_truncated) {
        return slice_equal_str(truncated, "false");
    }
    page->next_version = s3_xml_child_text(root, "NextVersionIdMarker");
    if (!key_parse(root, is_named(root, "ListBucketResult") ? "NextMarker" : "NextKeyMarker", is_encoded, scratch, &page->next_key)) {
        return false;
    }
    if (page->next_key.len == 0 && page->count > 0) {
        page->next_key = page->entries[page->count - 1].key;
        page->next_version = page->entries[page->count - 1].version_id;
    }
    return page->next_key.len > 0;
}

static bool page_parse(const struct s3_xml_node *root, struct ranked_entry *rows, struct arena *scratch, struct source_page *page)
{
    const bool is_encoded = s3_name_equal(s3_xml_child_text(root, "EncodingType"), "url");
    for (const struct s3_xml_node *node = root->child; node != NULL; node = node->next) {
        rows[page->count].position = page->count;
        if (is_entry(node) && !entry_parse(node, is_encoded, scratch, &rows[page->count++].entry)) {
            return false;
        }
    }
    page_order(rows, page);
    return sequel_parse(root, is_encoded, scratch, page);
}

static bool page_keep(struct arena *arena, struct source_page *page)
{
    for (uint32_t i = 0; i < page->count; i++) {
        if (!source_answer_keep(arena, &page->entries[i].key) || !source_answer_keep_version(arena, &page->entries[i])) {
            return false;
        }
    }
    return source_answer_keep(arena, &page->next_key) && source_answer_keep(arena, &page->next_version);
}

enum errc source_answer_page(struct slice xml, struct arena *arena, struct source_page *ret, struct error *e)
{
    SCRATCH(scratch);
    size_t room = 1;
    const struct s3_xml_node *root = root_parse(xml, &scratch);
    if (!is_named(root, "ListVersionsResult") && !is_named(root, "ListBucketResult")) {
        return error_set(e, ERRC_CORRUPT, "the source's answer is not a listing");
    }
    for (const struct s3_xml_node *node = root->child; node != NULL; node = node->next) {
        room += is_entry(node);
    }
    struct ranked_entry *rows = arena_alloc(&scratch, room * sizeof(*rows));
    *ret = (struct source_page){ .entries = arena_alloc(arena, room * sizeof(*ret->entries)) };
    if (rows == NULL || ret->entries == NULL) {
        return too_large(e);
    }
    if (!page_parse(root, rows, &scratch, ret)) {
        return error_set(e, ERRC_CORRUPT, "the source's listing has an invalid entry or does not say how it continues");
    }
    return page_keep(arena, ret) ? ERRC_OK : too_large(e);
}

/* ---- other documents ---- */

enum errc source_answer_buckets(struct slice xml, struct arena *arena, struct source_bucket **ret, size_t *ret_count, struct error *e)
{
    SCRATCH(scratch);
    const struct s3_xml_node *root = root_parse(xml, &scratch), *list = s3_xml_child(root, "Buckets");
    *ret_count = 0;
    if (!is_named(root, "ListAllMyBucketsResult")) {
        return error_set(e, ERRC_CORRUPT, "the source's answer is not a list of buckets");
    }
    *ret = arena_zalloc(arena, (s3_xml_count(list, "Bucket") + 1) * sizeof(**ret));
    if (*ret == NULL) {
        return too_large(e);
    }
    for (const struct s3_xml_node *node = s3_xml_child(list, "Bucket"); node != NULL; node = s3_xml_again(node)) {
        struct source_bucket *bucket = &(*ret)[(*ret_count)++];
        bucket->name = s3_xml_child_text(node, "Name");
        if (!source_answer_keep(arena, &bucket->name)) {
            return too_large(e);
        }
    }
    return ERRC_OK;
}

static int tag_compare(const void *left, const void *right)
{
    const struct s3_tag *a = left, *b = right;
    return slice_compare(a->key, b->key);
}

enum errc source_answer_tags(struct slice xml, struct arena *arena, struct slice *ret, struct error *e)
{
    SCRATCH(scratch);
    struct s3_tag tags[S3_OBJECT_TAGS_MAX];
    size_t count = 0;
    const struct s3_xml_node *root = root_parse(xml, &scratch);
    if (!is_named(root, "Tagging")) {
        return error_set(e, ERRC_CORRUPT, "the source's answer is not a set of tags");
    }
    for (const struct s3_xml_node *node = s3_xml_child(s3_xml_child(root, "TagSet"), "Tag"); node != NULL; node = s3_xml_again(node)) {
        const struct s3_tag tag = { s3_xml_child_text(node, "Key"), s3_xml_child_text(node, "Value") };
        /* Older MinIO releases accepted any character, so only the lengths are checked. A character has up to four bytes. */
        if (count == S3_OBJECT_TAGS_MAX || tag.key.len == 0 || tag.key.len > 4 * S3_TAG_KEY_MAX || tag.value.len > 4 * S3_TAG_VALUE_MAX) {
            return error_set(e, ERRC_UNSUPPORTED, "the object has more or longer tags than S3 allows");
        }
        tags[count++] = tag;
    }
    qsort(tags, count, sizeof(*tags), tag_compare); /* MinIO's order changes from one answer to the next */
    struct enc pairs = ENC_INIT;
    for (size_t i = 0; i < count; i++) {
        meta_pairs_append(&pairs, tags[i].key, tags[i].value);
    }
    *ret = enc_slice(&pairs);
    const bool fits = source_answer_keep(arena, ret);
    enc_free(&pairs);
    return fits ? ERRC_OK : too_large(e);
}

uint32_t source_answer_parts(struct slice xml, uint32_t most, uint64_t *ret_sizes, uint64_t *ret_last)
{
    SCRATCH(scratch);
    uint32_t count = 0;
    const struct s3_xml_node *parts = s3_xml_child(root_parse(xml, &scratch), "ObjectParts");
    for (const struct s3_xml_node *node = s3_xml_child(parts, "Part"); node != NULL; node = s3_xml_again(node)) {
        if (count == most || !source_answer_number(s3_xml_child_text(node, "Size"), &ret_sizes[count++]) ||
            !source_answer_number(s3_xml_child_text(node, "PartNumber"), ret_last)) {
            return 0;
        }
    }
    return count;
}
