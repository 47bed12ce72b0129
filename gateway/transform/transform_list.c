#include "gateway/transform/transform_list.h"

#include "common/messages/fields.h"

#define LIST_VERSION 1
#define LIST_WITH_ACCOUNTS 2 /* from level 11 on, and only where some transform or path has any */
#define ARN_BEGIN "arn:minio:s3-object-lambda:"
#define ARN_END ":webhook"

static bool paths_have_transforms(const void *message)
{
    const struct transform_list *list = message;
    for (uint32_t i = 0; i < list->path_count; i++) {
        if (transform_list_find(list, list->paths[i].name) == NULL) {
            return false;
        }
    }
    return true;
}

static FIELDS(transform,
    BYTES_IN(transform, name, 1, TRANSFORM_NAME_BYTES_MAX),
    BYTES(transform, place, BYTES_ANY),
    BYTES_IN(transform, box, 1, BYTES_ANY),
    UINT(transform, timeout_s),
    UINT(transform, parallel),
    UINT(transform, object_bytes_max),
    UINT(transform, answer_bytes_max));
static FIELDS(transform_path,
    BYTES(transform_path, bucket, BYTES_ANY),
    BYTES(transform_path, prefix, BYTES_ANY),
    BYTES(transform_path, name, TRANSFORM_NAME_BYTES_MAX));
static FIELDS(transform_list,
    ARRAY(transform_list, count, transforms, TRANSFORMS_MAX, transform),
    ARRAY(transform_list, path_count, paths, TRANSFORM_PATHS_MAX, transform_path),
    CHECK(paths_have_transforms));
static FIELDS(owned_transform, SAME(transform), BYTES(transform, accounts, BYTES_ANY));
static FIELDS(owned_path, SAME(transform_path), BYTES(transform_path, owner, BYTES_ANY));
static FIELDS(owned_list, ARRAY_AS(transform_list, count, transforms, TRANSFORMS_MAX, struct transform, owned_transform),
              ARRAY_AS(transform_list, path_count, paths, TRANSFORM_PATHS_MAX, struct transform_path, owned_path),
              CHECK(paths_have_transforms));

void transform_list_encode(struct enc *out, const struct transform_list *in)
{
    bool has_accounts = false;
    for (uint32_t i = 0; i < in->count; i++) {
        has_accounts = has_accounts || in->transforms[i].accounts.len > 0;
    }
    for (uint32_t i = 0; i < in->path_count; i++) {
        has_accounts = has_accounts || in->paths[i].owner.len > 0;
    }
    enc_u8(out, has_accounts ? LIST_WITH_ACCOUNTS : LIST_VERSION);
    fields_encode(out, has_accounts ? &owned_list_fields : &transform_list_fields, in);
}

enum errc transform_list_decode(struct slice bytes, struct arena *arena, struct transform_list *ret)
{
    *ret = (struct transform_list){ .count = 0 };
    if (bytes.len > 0 && bytes.data[0] == LIST_WITH_ACCOUNTS) {
        return fields_decode(slice_skip(bytes, 1), arena, &owned_list_fields, ret, sizeof(*ret));
    }
    if (bytes.len == 0 || bytes.data[0] != LIST_VERSION) {
        return bytes.len == 0 ? ERRC_OK : ERRC_FORMAT;
    }
    return fields_decode(slice_skip(bytes, 1), arena, &transform_list_fields, ret, sizeof(*ret));
}

struct transform *transform_list_find(const struct transform_list *list, struct slice name)
{
    for (uint32_t i = 0; i < list->count; i++) {
        if (slice_equal(list->transforms[i].name, name)) {
            return &list->transforms[i];
        }
    }
    return NULL;
}

struct transform_path *transform_list_path(const struct transform_list *list, struct slice bucket, struct slice owner, struct slice key)
{
    struct transform_path *best = NULL;
    for (uint32_t i = 0; i < list->path_count; i++) {
        struct transform_path *path = &list->paths[i];
        if (owner.len > 0 && path->owner.len > 0 && !slice_equal(path->owner, owner)) {
            continue;
        }
        if (slice_equal(path->bucket, bucket) && slice_starts(key, path->prefix) && (best == NULL || path->prefix.len > best->prefix.len)) {
            best = path;
        }
    }
    return best;
}

struct slice transform_name_of_arn(struct slice arn)
{
    struct slice rest = slice_starts(arn, slice_str(ARN_BEGIN)) ? slice_skip(arn, strlen(ARN_BEGIN)) : SLICE_EMPTY;
    const uint8_t *colon = rest.len > 0 ? memchr(rest.data, ':', rest.len) : NULL;
    rest = colon != NULL ? slice_skip(rest, (size_t)(colon - rest.data) + 1) : SLICE_EMPTY;
    size_t len = rest.len > strlen(ARN_END) ? rest.len - strlen(ARN_END) : 0;
    return len > 0 && slice_equal_str(slice_skip(rest, len), ARN_END) ? slice_of(rest.data, len) : SLICE_EMPTY;
}
