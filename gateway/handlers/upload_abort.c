/*
 *   AbortMultipartUpload: (condition given: ASKED) -> PROPOSED -> answered.
 *
 * A compare-and-set on the upload; its parts become garbage. The condition is on the time of initiation, which never changes: so
 * it may be looked at before. AWS has it for directory buckets, where an upload that is gone is a success (S3-SURFACE 3).
 */
#include "gateway/request/object/upload_target.h"
#include "gateway/request/operations.h"

#include "gateway/s3/s3_time.h"

#define TIME_HEADER "x-amz-if-match-initiated-time"

/* Clients abort in their clean-up code, also after a success. */
static void completion_asked(struct request *r)
{
    if (request_call_failed(r, r->calls)) {
        return;
    }
    if (r->calls->op.uploads.outcome == META_OK && r->calls->op.uploads.count == 0) {
        request_reply_empty(r, 204);
    } else {
        request_fail_outcome(r, META_NO_UPLOAD);
    }
}

static void abort_decided(struct request *r)
{
    if (r->calls->op.status == ERRC_OK && r->calls->op.result.outcome == META_NO_UPLOAD) {
        struct meta_query query = { .type = META_QRY_UPLOAD, .bucket_id = r->bucket.id, .key = r->s3.key, .want_body = true };
        upload_target_read(r, query.upload_id);
        (void)request_query(r, &query, completion_asked);
        return;
    }
    if (request_change_taken(r)) {
        request_reply_empty(r, 204);
    }
}

static void abort_propose(struct request *r)
{
    struct meta_command command = { .type = META_CMD_UPLOAD_ABORT };
    command.upload_abort.bucket_id = r->bucket.id;
    command.upload_abort.key = r->s3.key;
    upload_target_read(r, command.upload_abort.upload_id);
    (void)request_propose(r, &command, abort_decided); /* found again as r->calls */
}

static void abort_asked(struct request *r)
{
    const uint64_t *initiated_ms = r->state;
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call)) {
        return;
    }
    const struct meta_uploads_reply *reply = &call->op.uploads;
    if (reply->outcome == META_NO_UPLOAD) {
        request_reply_empty(r, 204);
    } else if (reply->outcome != META_OK || reply->count != 1) {
        request_fail_outcome(r, reply->outcome != META_OK ? (enum meta_outcome)reply->outcome : META_NO_UPLOAD);
    } else if (reply->uploads[0].initiated_ms / 1000 != *initiated_ms / 1000) {
        (void)s3_fail(&r->err, S3_ERROR_PRECONDITION_FAILED, NULL); /* returns the code that was given */
        s3_error_add(&r->err, "Condition", slice_str(TIME_HEADER));
        request_fail(r);
    } else {
        abort_propose(r);
    }
}

void upload_abort(struct request *r)
{
    uint8_t id[UPLOAD_ID_BYTES];
    struct slice text;
    uint64_t *initiated_ms = request_zalloc(r, sizeof(*initiated_ms));
    if (!s3_value_get(&r->s3, TIME_HEADER, &text)) {
        abort_propose(r);
        return;
    }
    r->state = initiated_ms;
    if (!s3_time_parse_http(text, initiated_ms) && !s3_time_parse_iso(text, initiated_ms)) {
        (void)s3_fail_argument(&r->err, "The time is not valid.", TIME_HEADER, text); /* returns the code that was given */
        request_fail(r);
    } else {
        upload_target_read(r, id);
        upload_target_ask(r, id, abort_asked);
    }
}
