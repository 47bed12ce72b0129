/*   (the configurations here are old) ASKED, page by page -> (a filter wants tags that are not at hand) ASKED -> next          */
#include "gateway/request/request_meter.h"

#include "gateway/request/gateway_state.h"
#include "gateway/request/handler_request.h"
#include "gateway/request/object/upload_target.h"

#define PROGRESS_BYTES_MIN (64U << 10) /* all loops share the totals, so small requests write them only once */

struct meter_load {
    struct enc filters;
    char marker[META_DOCUMENT_NAME_MAX];
    request_step *next;
};

static enum bucket_meters_need need_of(const struct request *r)
{
    return bucket_meters_look(r->gateway->meters, &r->bucket, r->s3.key);
}

/* ---- tags ---- */

static bool writes_tags(const struct request *r)
{
    enum s3_operation operation = r->s3.operation;
    return operation == S3_OPERATION_PUT_OBJECT || operation == S3_OPERATION_POST_OBJECT || operation == S3_OPERATION_COPY_OBJECT ||
           operation == S3_OPERATION_CREATE_MULTIPART_UPLOAD;
}

void request_meter_tags(struct request *r, struct slice tags)
{
    r->meter.tags = tags;
}

static void object_asked(struct request *r)
{
    const struct meta_op *op = &r->calls->op;
    if (op->status == ERRC_OK && op->object.outcome == META_OK) {
        r->meter.tags = op->object.attributes.tags;
    }
    r->meter.load->next(r);
}

static void upload_asked(struct request *r)
{
    const struct meta_op *op = &r->calls->op;
    if (op->status == ERRC_OK && op->uploads.outcome == META_OK && op->uploads.count == 1) {
        r->meter.tags = op->uploads.uploads[0].attributes.tags;
    }
    r->meter.load->next(r);
}

static void tags_ask(struct request *r)
{
    const struct s3_param *version = s3_param_get(&r->s3, "versionId");
    struct meta_query query = { .type = META_QRY_OBJECT, .bucket_id = r->bucket.id, .key = r->s3.key };
    if (s3_param_get(&r->s3, "uploadId") != NULL) {
        upload_target_read(r, query.upload_id);
        upload_target_ask(r, query.upload_id, upload_asked);
        return;
    }
    query.has_version = version != NULL && version_id_find(request_cipher(r), version->value, &query.version) == ERRC_OK;
    (void)request_query(r, &query, object_asked); /* found again as r->calls */
}

static bool lacks_tags(const struct request *r, enum bucket_meters_need need)
{
    return need == METERS_NEED_TAGS && !writes_tags(r) && !r->access.has_object;
}

/* ---- configurations ---- */

static void filters_known(struct request *r)
{
    enc_free(&r->meter.load->filters);
    if (lacks_tags(r, need_of(r))) {
        tags_ask(r);
    } else {
        r->meter.load->next(r);
    }
}

static void page_ask(struct request *r, struct slice marker);

/* They may be newer than r->bucket: then the next request asks again. Of requests that ask at the same time the first reads them. */
static void page_asked(struct request *r)
{
    struct meter_load *load = r->meter.load;
    const struct meta_documents_reply *reply = &r->calls->op.documents;
    if (r->calls->op.status != ERRC_OK || reply->outcome != META_OK || need_of(r) != METERS_NEED_FILTERS) {
        filters_known(r);
        return;
    }
    for (uint32_t i = 0; i < reply->count; i++) {
        bucket_meters_filter(&load->filters, &reply->documents[i]);
    }
    struct slice last = reply->truncated && reply->count > 0 ? reply->documents[reply->count - 1].name : SLICE_EMPTY;
    if (last.len > 0 && last.len <= sizeof(load->marker)) {
        memcpy(load->marker, last.data, last.len);
        request_call_release(r, r->calls);
        page_ask(r, slice_of(load->marker, last.len));
        return;
    }
    bucket_meters_put(r->gateway->meters, &r->bucket, enc_slice(&load->filters));
    filters_known(r);
}

static void page_ask(struct request *r, struct slice marker)
{
    const struct meta_query query = { .type = META_QRY_DOCUMENTS, .bucket_id = r->bucket.id, .from = META_DOC_BIT(META_DOC_METRICS),
                                      .marker = marker };
    (void)request_query(r, &query, page_asked); /* found again as r->calls */
}

/* Who writes a thousand configurations must not read all of them each time. */
static bool changes_filters(const struct request *r)
{
    return r->s3.operation == S3_OPERATION_PUT_BUCKET_METRICS || r->s3.operation == S3_OPERATION_DELETE_BUCKET_METRICS;
}

void request_meter_prepare(struct request *r, request_step *next)
{
    enum bucket_meters_need need = r->bucket.id != 0 && r->meter.load == NULL ? need_of(r) : METERS_NEED_NOTHING;
    if (r->access.has_object && !writes_tags(r)) {
        r->meter.tags = r->access.attributes.tags;
    }
    if (!lacks_tags(r, need) && (need != METERS_NEED_FILTERS || changes_filters(r))) {
        next(r);
        return;
    }
    r->meter.load = request_zalloc(r, sizeof(*r->meter.load));
    r->meter.load->next = next;
    if (need == METERS_NEED_FILTERS) {
        page_ask(r, SLICE_EMPTY);
    } else {
        tags_ask(r);
    }
}

/* ---- the end ---- */

static enum metered_kind kind_of(const struct request *r)
{
    struct slice method = r->s3.method;
    switch (r->s3.operation) {
    case S3_OPERATION_LIST_OBJECTS:
    case S3_OPERATION_LIST_OBJECTS_V2:
    case S3_OPERATION_LIST_OBJECT_VERSIONS:
    case S3_OPERATION_LIST_MULTIPART_UPLOADS:
    case S3_OPERATION_LIST_PARTS: return METERED_LIST;
    case S3_OPERATION_DELETE_OBJECTS: return METERED_DELETE;
    case S3_OPERATION_POST_OBJECT: return METERED_POST;
    default: break;
    }
    return slice_equal_str(method, "HEAD")     ? METERED_HEAD
           : r->s3.key.len == 0                ? METERED_OTHER
           : slice_equal_str(method, "GET")    ? METERED_GET
           : slice_equal_str(method, "PUT")    ? METERED_PUT
           : slice_equal_str(method, "DELETE") ? METERED_DELETE
           : slice_equal_str(method, "POST")   ? METERED_POST
                                               : METERED_OTHER;
}

static void totals_add(struct request *r, uint64_t sent_bytes)
{
    if (r->parent != NULL) { /* the parent counts what crosses the network */
        return;
    }
    (void)atomic_fetch_add_explicit(&r->gateway->received_bytes, r->body.seen_bytes - r->meter.received_bytes, memory_order_relaxed);
    (void)atomic_fetch_add_explicit(&r->gateway->sent_bytes, sent_bytes - r->meter.sent_bytes, memory_order_relaxed);
    r->meter.received_bytes = r->body.seen_bytes;
    r->meter.sent_bytes = sent_bytes;
}

void request_meter_progress(struct request *r)
{
    const uint64_t sent_bytes = http_sent_bytes(r->http);
    if (r->body.seen_bytes + sent_bytes >= r->meter.received_bytes + r->meter.sent_bytes + PROGRESS_BYTES_MIN) {
        totals_add(r, sent_bytes);
    }
}

/* By name: so those count too that were refused before the bucket was looked up. */
void request_meter_count(struct request *r, uint64_t sent_bytes)
{
    struct bucket_meters *meters = r->gateway->meters;
    totals_add(r, sent_bytes);
    if (!bucket_meters_any(meters) || r->s3.bucket.len == 0) {
        return;
    }
    bool is_deleted = r->s3.operation == S3_OPERATION_DELETE_BUCKET && r->status == 204;
    if (is_deleted || (r->err.code == S3_ERROR_NO_SUCH_BUCKET && r->bucket.id == 0)) {
        bucket_meters_forget(meters, r->s3.bucket);
        return;
    }
    const struct metered_request request = { .bucket = r->s3.bucket, .key = r->s3.key, .tags = r->meter.tags, .kind = kind_of(r),
                                             .status = r->status, .received_bytes = r->body.seen_bytes, .sent_bytes = sent_bytes };
    bucket_meters_count(meters, &request);
}
