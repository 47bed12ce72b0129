/* Parses a source's XML documents: buckets, tags and parts. */
#include "features/migration/source/source_answer.h"
#include "gateway/request/object/object_attributes.h"
#include "gateway/s3/s3_lock.h"
#include "gateway/s3/s3_tags.h"

#include <stdlib.h>

static enum errc too_large(struct error *e)
{
    return error_set(e, ERRC_LIMIT, "the source's answer is too large");
}

enum errc source_answer_buckets(struct slice xml, struct arena *arena, struct enc *buckets, struct slice *ret_token, struct error *e)
{
    REMOTE_SCRATCH(scratch);
    const struct s3_xml_node *root = remote_answer_tree(xml, &scratch), *list = s3_xml_child(root, "Buckets");
    if (!remote_answer_is_named(root, "ListAllMyBucketsResult") || list == NULL) {
        return error_set(e, ERRC_CORRUPT, "the source's answer is not a list of buckets");
    }
    for (const struct s3_xml_node *node = s3_xml_child(list, "Bucket"); node != NULL; node = s3_xml_again(node)) {
        struct slice name = s3_xml_child_text(node, "Name");
        if (name.len == 0) {
            return error_set(e, ERRC_CORRUPT, "the source lists a bucket without a name");
        }
        if (!remote_answer_keep(arena, &name)) {
            return too_large(e);
        }
        enc_raw(buckets, &name, sizeof(name));
    }
    /* AWS names only the next token. R2 pages as in ListObjectsV2. */
    const struct slice truncated = s3_xml_child_text(root, "IsTruncated");
    *ret_token = s3_xml_child_text(root, truncated.len > 0 ? "NextContinuationToken" : "ContinuationToken");
    if (ret_token->len == 0 && slice_equal_str(truncated, "true")) {
        return error_set(e, ERRC_CORRUPT, "the source's list of buckets does not say how it continues");
    }
    return remote_answer_keep(arena, ret_token) ? ERRC_OK : too_large(e);
}

static int tag_compare(const void *left, const void *right)
{
    const struct s3_tag *a = left, *b = right;
    return slice_compare(a->key, b->key);
}

enum errc source_answer_tags(struct slice xml, struct arena *arena, struct slice *ret, struct error *e)
{
    REMOTE_SCRATCH(scratch);
    struct s3_tag tags[S3_OBJECT_TAGS_MAX];
    size_t count = 0;
    const struct s3_xml_node *root = remote_answer_tree(xml, &scratch);
    if (!remote_answer_is_named(root, "Tagging") || s3_xml_child(root, "TagSet") == NULL) {
        return error_set(e, ERRC_CORRUPT, "the source's answer is not a set of tags");
    }
    for (const struct s3_xml_node *node = s3_xml_child(s3_xml_child(root, "TagSet"), "Tag"); node != NULL; node = s3_xml_again(node)) {
        const struct s3_tag tag = { s3_xml_child_text(node, "Key"), s3_xml_child_text(node, "Value") };
        if (s3_xml_child(node, "Value") == NULL) {
            return error_set(e, ERRC_CORRUPT, "the source sends a tag without its value");
        }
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
    const bool fits = remote_answer_keep(arena, ret);
    enc_free(&pairs);
    return fits ? ERRC_OK : too_large(e);
}

enum errc source_answer_lock(struct slice xml, enum meta_version_part part, struct meta_attributes *attributes, struct error *e)
{
    REMOTE_SCRATCH(scratch);
    struct s3_error_info refusal = S3_ERROR_INFO_INIT;
    struct s3_lock lock = { .mode = S3_LOCK_NONE };
    const enum s3_error flaw = part == META_SET_HOLD ? s3_legal_hold_read(&scratch, xml, &lock.hold, &refusal)
                                                     : s3_retention_read(&scratch, xml, 0, &lock, &refusal);
    if (flaw != S3_ERROR_NONE) {
        return error_set(e, ERRC_CORRUPT, "the source's answer is not a retention or legal hold");
    }
    struct meta_attributes found = object_lock_attributes(&lock);
    if (part == META_SET_HOLD) {
        attributes->hold = found.hold;
        return ERRC_OK;
    }
    found.hold = attributes->hold;
    found.tags = attributes->tags;
    *attributes = found;
    return ERRC_OK;
}

uint32_t source_answer_parts(struct slice xml, uint32_t most, uint64_t *ret_sizes, uint64_t *ret_last)
{
    REMOTE_SCRATCH(scratch);
    uint32_t count = 0;
    const struct s3_xml_node *parts = s3_xml_child(remote_answer_tree(xml, &scratch), "ObjectParts");
    for (const struct s3_xml_node *node = s3_xml_child(parts, "Part"); node != NULL; node = s3_xml_again(node)) {
        if (count == most || !remote_answer_number(s3_xml_child_text(node, "Size"), &ret_sizes[count++]) ||
            !remote_answer_number(s3_xml_child_text(node, "PartNumber"), ret_last)) {
            return 0;
        }
    }
    return count;
}
