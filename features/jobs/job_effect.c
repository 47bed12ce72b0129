#include "features/jobs/job_effect.h"

#include "common/base/assert.h"
#include "common/messages/metadata_messages.h"
#include "gateway/s3/s3_tags.h"

#define EXISTING_TAG "s3:ExistingObjectTag/"
#define REQUEST_TAG  "s3:RequestObjectTag/"

static bool tag_find(struct slice tags, struct slice name, struct slice *ret_value)
{
    struct meta_pair pair;
    for (size_t at = 0; meta_pairs_next(tags, &at, &pair);) {
        if (slice_equal(pair.name, name)) {
            *ret_value = pair.value;
            return true;
        }
    }
    return false;
}

static size_t tag_names_find(struct slice tags, struct slice ret_names[S3_OBJECT_TAGS_MAX])
{
    struct meta_pair pair;
    size_t count = 0;
    for (size_t at = 0; count < S3_OBJECT_TAGS_MAX && meta_pairs_next(tags, &at, &pair);) {
        ret_names[count++] = pair.name;
    }
    return count;
}

static struct slice header_find(const struct job_effect *effect, struct slice name, struct arena *arena)
{
    const enum sse_mode mode = effect->encryption.mode;
    if (mode != SSE_NONE && s3_name_equal(name, mode == SSE_CUSTOMER ? SSE_HEADER "-customer-algorithm" : SSE_HEADER)) {
        return slice_str(sse_algorithm(mode));
    }
    if (sse_has_kms(mode) && s3_name_equal(name, SSE_HEADER "-aws-kms-key-id")) {
        return effect->encryption.key_arn;
    }
    if (s3_name_equal(name, "x-amz-storage-class") && !slice_equal_str(effect->storage_class, "STANDARD")) {
        return effect->storage_class;
    }
    struct enc text = ENC_INIT;
    acl_header_write(effect->acl, &effect->acl_place, name, &text);
    const struct slice value = arena_copy(arena, enc_slice(&text));
    enc_free(&text);
    return value;
}

static struct slice text_find(const struct job_effect *effect, struct slice key, struct arena *arena)
{
    if (s3_name_starts(key, "s3:x-amz-")) {
        return header_find(effect, slice_skip(key, strlen("s3:")), arena);
    }
    if (s3_name_equal(key, "aws:ResourceAccount") || s3_name_equal(key, "s3:ResourceAccount")) {
        return effect->bucket_account;
    }
    if (s3_name_equal(key, "s3:ObjectCreationOperation")) {
        return slice_str(effect->is_creation ? "true" : "false");
    }
    if (s3_name_equal(key, "aws:PrincipalIsAWSService") || s3_name_equal(key, "aws:ViaAWSService")) {
        return slice_str("false");
    }
    return SLICE_EMPTY;
}

bool job_effect_value(const struct job_effect *effect, struct slice key, struct arena *arena, struct policy_values *ret)
{
    struct slice *items = arena_alloc(arena, S3_OBJECT_TAGS_MAX * sizeof(*items));
    ASSERT(items != NULL);
    *ret = (struct policy_values){ items, 1 };
    if (s3_name_equal(key, "s3:RequestObjectTagKeys")) {
        ret->count = tag_names_find(effect->tags, items);
        return ret->count > 0;
    }
    if (s3_name_starts(key, EXISTING_TAG)) {
        return tag_find(effect->existing_tags, slice_skip(key, strlen(EXISTING_TAG)), items);
    }
    if (s3_name_starts(key, REQUEST_TAG)) {
        return tag_find(effect->tags, slice_skip(key, strlen(REQUEST_TAG)), items);
    }
    items[0] = text_find(effect, key, arena);
    return items[0].len > 0;
}
