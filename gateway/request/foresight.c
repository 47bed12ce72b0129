#include "gateway/request/foresight.h"

#include "gateway/request/access/quota_check.h"
#include "gateway/request/gateway_state.h"
#include "gateway/request/handler_request.h"
#include "gateway/request/object/upload_target.h"
#include "gateway/request/object/write_class.h"

static void ask(struct request *r, struct meta_query query, request_step *answered)
{
    request_query(r, &query, answered)->is_foreseen = true;
}

static bool has_header(const struct request *r, const char *name)
{
    struct slice ignored;
    return s3_header_get(&r->s3, name, &ignored);
}

static bool names_class(const struct request *r)
{
    struct slice name;
    return s3_value_get(&r->s3, "x-amz-storage-class", &name) && !slice_equal_str(name, "STANDARD");
}

void foresight_ask(struct request *r, request_step *answered)
{
    bool is_part = r->s3.operation == S3_OPERATION_UPLOAD_PART;
    if (!is_part && r->s3.operation != S3_OPERATION_PUT_OBJECT) {
        return;
    }
    if (is_part) {
        struct meta_query query = { .type = META_QRY_UPLOAD, .bucket = r->s3.bucket, .key = r->s3.key };
        upload_target_read(r, query.upload_id);
        ask(r, query, answered);
    } else if (has_header(r, "if-match") || has_header(r, "if-none-match")) {
        ask(r, (struct meta_query){ .type = META_QRY_OBJECT, .bucket = r->s3.bucket, .key = r->s3.key }, answered);
    }
    if (is_part || names_class(r)) { /* a part has its upload's, which is not known yet */
        ask(r, (struct meta_query){ .type = META_QRY_SETTING, .name = slice_str(STORAGE_CLASSES_SETTING) }, answered);
    }
    int64_t bytes = auth_payload_is_chunked(r->auth.payload) ? (int64_t)r->auth.decoded_bytes : r->http->content_length;
    if (bytes >= QUOTA_CHECK_BYTES_MIN && atomic_load(&r->gateway->has_quotas)) {
        ask(r, (struct meta_query){ .type = META_QRY_QUOTAS, .bucket = r->s3.bucket }, answered);
    }
}

bool foresight_is_whole(const struct request *r)
{
    bool is_whole = true;
    for (const struct request_call *call = r->calls; call != NULL; call = call->older) {
        is_whole = is_whole && !call->pending;
    }
    return is_whole;
}

/* The name may have passed to another bucket between two answers. An upload's id is of one bucket only; the commit decides quotas. */
static bool answers(const struct request *r, const struct request_call *call, const struct meta_query *query)
{
    const struct meta_op *op = &call->op;
    if (!call->is_foreseen || call->pending || op->kind != query->type || op->status != ERRC_OK ||
        (query->type == META_QRY_OBJECT && op->object.bucket.id != r->bucket.id)) {
        return false;
    }
    struct meta_query by_name = *query;
    struct enc head = ENC_INIT;
    if (query->bucket_id != 0 && query->bucket_id == r->bucket.id) {
        by_name.bucket_id = 0;
        by_name.bucket = r->s3.bucket;
    }
    meta_query_encode(&head, &by_name);
    bool is_same = slice_equal(enc_slice(&head), enc_slice(&op->head));
    enc_free(&head);
    return is_same;
}

struct request_call *foresight_take(struct request *r, const struct meta_query *query)
{
    bool is_before_body = r->body.next == NULL;
    for (struct request_call **at = &r->calls; is_before_body && *at != NULL; at = &(*at)->older) {
        struct request_call *call = *at;
        if (answers(r, call, query)) {
            *at = call->older;
            call->is_foreseen = false;
            return call;
        }
    }
    return NULL;
}
