#include "gateway/request/key_slashes.h"

#include "gateway/access/bucket_compat.h"
#include "gateway/request/request_end.h"

static bool has_leading_slash(struct slice key)
{
    return key.len > 0 && key.data[0] == '/';
}

bool key_slashes_trim(struct request *r, const struct meta_bucket *bucket, struct slice *key)
{
    if (!has_leading_slash(*key) || !bucket_has(bucket, META_DOC_TRIMS_SLASHES)) {
        return false;
    }
    uint8_t *trimmed = request_zalloc(r, key->len);
    size_t len = 0;
    for (size_t i = 1; i < key->len; i++) {
        if (key->data[i] != '/' || key->data[i - 1] != '/') {
            trimmed[len++] = key->data[i];
        }
    }
    if (len > 0) {
        *key = slice_of(trimmed, len);
    }
    return len > 0;
}

static bool has_header(const struct request *r, const char *name)
{
    struct slice value;
    return s3_value_get(&r->s3, name, &value);
}

static void bucket_asked(struct request *r)
{
    if (request_call_failed(r, r->calls)) {
        return;
    }
    const struct meta_buckets_reply *reply = &r->calls->op.buckets;
    const bool is_trimmed = reply->count > 0 && key_slashes_trim(r, &reply->buckets[0], &r->s3.key);
    request_call_release(r, r->calls);
    if (is_trimmed && (has_header(r, S3_REPLICA_HEADER) || has_header(r, S3_SEALED_HEADER))) { /* its source may have both keys */
        request_fail_with(r, S3_ERROR_INVALID_ARGUMENT, "This bucket trims leading slashes, so it cannot hold a replica of this key.");
        return;
    }
    r->access_next(r);
}

void key_slashes_then(struct request *r, request_step *next)
{
    /* A standby stores the primary's keys, whichever of a setting and an object arrives first. */
    if (!has_leading_slash(r->s3.key) || (r->auth.principal->kind == PRINCIPAL_ROOT && has_header(r, S3_MIRROR_HEADER))) {
        next(r);
        return;
    }
    const struct meta_query query = { .type = META_QRY_BUCKET, .bucket = r->s3.bucket, .part_number = META_BUCKET_WITHOUT_COUNTERS };
    r->access_next = next;
    (void)request_query(r, &query, bucket_asked);
}
