#include "gateway/request/request_end.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "gateway/request/access/cors.h"
#include "gateway/request/access/quota_check.h"
#include "gateway/request/access/request_accounts.h"
#include "gateway/request/gateway_state.h"
#include "gateway/request/object/request_seal.h"
#include "gateway/request/read_events.h"
#include "gateway/request/request_migration.h"
#include "gateway/request/request_span.h"
#include "gateway/request/subrequest.h"
#include "gateway/request/website.h"
#include "gateway/s3/s3_router.h"

/* Small bodies go into HTTP's arena, larger ones into a buffer of their own. */
#define REPLY_ARENA_BYTES_MAX (16u << 10)
#define REFUSAL_BYTES (64u << 10) /* of the scratch arena: headers and texts of a refusal */

enum s3_error outcome_to_s3(enum meta_outcome outcome)
{
    switch (outcome) {
    case META_OK: return S3_ERROR_NONE;
    case META_NO_BUCKET: return S3_ERROR_NO_SUCH_BUCKET;
    case META_NO_KEY: return S3_ERROR_NO_SUCH_KEY;
    case META_NO_VERSION: return S3_ERROR_NO_SUCH_VERSION;
    case META_NO_UPLOAD: return S3_ERROR_NO_SUCH_UPLOAD;
    case META_NO_PART: return S3_ERROR_INVALID_PART;
    case META_BUCKET_EXISTS: return S3_ERROR_BUCKET_ALREADY_OWNED_BY_YOU;
    case META_BUCKET_NOT_EMPTY: return S3_ERROR_BUCKET_NOT_EMPTY;
    case META_PRECONDITION: return S3_ERROR_PRECONDITION_FAILED;
    case META_STALE: return S3_ERROR_SERVICE_UNAVAILABLE; /* the client's retry starts over */
    case META_EXISTS: return S3_ERROR_CONDITIONAL_REQUEST_CONFLICT;
    case META_INVALID: /* our command contradicted itself */
    case META_TOKEN_UNKNOWN: /* answers to processes that join, not to requests of S3 */
    case META_TOKEN_EXPIRED:
    case META_TOKEN_USED:
    case META_TOKEN_ROLE:
    case META_NODE_TAKEN:
    case META_NODE_REMOVED: return S3_ERROR_INTERNAL_ERROR;
    case META_STAND_BY:
    case META_SITE_FENCED:
    case META_LOCKED: return S3_ERROR_ACCESS_DENIED;
    case META_SITE_PAUSED:
    case META_NO_STAND_BY: return S3_ERROR_SERVICE_UNAVAILABLE; /* what is owed stays owed there */
    case META_BUCKET_STATE: return S3_ERROR_INVALID_BUCKET_STATE;
    case META_QUOTA: return S3_ERROR_QUOTA_EXCEEDED;
    case META_FOREIGN:
        return S3_ERROR_ACCESS_DENIED;
    case META_TOO_LARGE: return S3_ERROR_ENTITY_TOO_LARGE;
    case META_MIGRATING:
        return S3_ERROR_INVALID_BUCKET_STATE;
    case META_NOT_ARRIVED:
        return S3_ERROR_SERVICE_UNAVAILABLE;
    case META_SUPERSEDED:
    case META_WEAKER:
    case META_FENCED: /* of jobs */
    case META_OUTCOME_COUNT: break;
    }
    return S3_ERROR_INTERNAL_ERROR;
}

const char *outcome_message(enum meta_outcome outcome)
{
    switch (outcome) {
    case META_LOCKED: return "Access Denied because object protected by object lock.";
    case META_STAND_BY:
        return "This site is a standby: write to the primary site or, if that is lost, run 'cairn site promote' here.";
    case META_NO_STAND_BY:
        return "This site is not a standby, or has been promoted, so it does not accept mirrored writes.";
    case META_SITE_PAUSED:
        return "The primary and the standby site are switching roles. Try again in a few seconds.";
    case META_SITE_FENCED:
        return "This site has been replaced by its standby: write to that site.";
    case META_MIGRATING:
        return "This is not possible while the bucket is being migrated. An operator can see the progress with 'cairn migrate status'.";
    case META_NOT_ARRIVED:
        return "The object has not arrived from the migration's source yet.";
    default: return NULL;
    }
}

/* Why our own command was refused: for the log. */
static const char *outcome_story(enum meta_outcome outcome)
{
    switch (outcome) {
    case META_STALE: return "metadata: a session, extent, epoch or record that the command names has changed";
    case META_NO_STAND_BY:
        return "metadata: another site mirrors to this one, which is not a standby";
    case META_SITE_PAUSED:
        return "metadata: the sites are switching roles";
    case META_NOT_ARRIVED:
        return "metadata: the key has not arrived from the migration's source";
    case META_INVALID: return "metadata: the command contradicts itself";
    default:
        return "metadata: unexpected result for this command";
    }
}

/* What the inside says is not there must never reach the client as "no such key": absence is decided by
 * metadata outcomes alone. */
enum s3_error inner_errc_to_s3(enum errc code)
{
    switch (code) {
    case ERRC_LIMIT: return S3_ERROR_SLOW_DOWN;
    case ERRC_NO_SPACE: return S3_ERROR_INSUFFICIENT_STORAGE;
    case ERRC_UNAVAILABLE:
    case ERRC_TIMEOUT:
    case ERRC_DENIED: /* by another process of ours: a certificate that has ended, say */
    case ERRC_CANCELED: return S3_ERROR_SERVICE_UNAVAILABLE;
    case ERRC_UNSUPPORTED: return S3_ERROR_NOT_IMPLEMENTED; /* by every process of the cluster yet: an upgrade is under way */
    default: return S3_ERROR_INTERNAL_ERROR;
    }
}

/* ---- the end ---- */

static void request_log(struct request *r, uint64_t sent_bytes)
{
    uint64_t now_ns = env_now_ns(r->gateway->config.env);
    bool has_code = r->err.code != S3_ERROR_NONE;
    struct gateway_access access = {
        .request_id = slice_str(r->id),
        .method = r->s3.method,
        .target = r->s3.target,
        .operation = r->s3.operation,
        .bucket = r->s3.bucket,
        .key = r->s3.key,
        .status = r->status,
        .cut = r->cut,
        .cause = slice_str(r->cause != NULL ? r->cause : ""),
        .error_code = has_code ? slice_str(s3_error_told_code(&r->err)) : SLICE_EMPTY,
        .received_bytes = r->body.seen_bytes,
        .sent_bytes = sent_bytes,
        .duration_us = (now_ns - r->started_ns) / 1000,
        .principal = r->auth.access_key,
        .peer = r->http->peer,
        .loop_index = r->http->loop_index,
    };
    gateway_account(r->gateway, &access);
    request_span_end(r, &access);
    if (r->gateway->config.access_log != NULL) {
        r->gateway->config.access_log(r->gateway->config.access_log_data, &access);
    }
}

/* Everything of ours is given back; what is left of the request is HTTP's. */
static void request_dispose(struct request *r, uint64_t sent_bytes)
{
    ASSERT(r->pending == 0);
    request_meter_count(r, sent_bytes); /* while the answers are there that hold its tags */
    r->sent_bytes = sent_bytes;
    read_events_note(r);
    gate_leave(&r->gate, r->status);
    listing_turn_end(r->gateway->listings, &r->listing_turn);
    if (r->access.allowed) {
        listing_turns_note_request(r->gateway->listings, r->http->loop_index, request_share_account(r), r->http->started_ns);
    }
    if (r->cleanup != NULL) {
        r->cleanup(r);
    }
    while (r->calls != NULL) {
        struct request_call *call = r->calls;
        r->calls = call->older;
        meta_op_release(&call->op);
    }
    request_offload_done(r);
    request_rate_done(r);
    upload_body_done(&r->body);
    request_memory_done(r);
    request_seals_done(r);
    access_done(r);
    request_accounts_done(r);
    request_log(r, sent_bytes);
    auth_result_wipe(&r->auth);
    enc_free(&r->out);
}

void request_finish(struct request *r)
{
    struct http_request *http = r->http;
    struct arena scratch = r->scratch;
    request_dispose(r, http_sent_bytes(http));
    http_body_end(http);
    http_request_release(http);
    arena_done(&scratch);
}

void request_cut(struct request *r)
{
    struct http_request *http = r->http;
    struct arena scratch = r->scratch;
    r->cut = true;
    request_dispose(r, http_sent_bytes(http));
    http_abort(http);
    http_request_release(http);
    arena_done(&scratch);
}

static void common_headers(struct request *r)
{
    request_header_str(r, "x-amz-request-id", r->id);
    request_header_str(r, "x-amz-id-2", r->host_id);
    if (r->err.code == S3_ERROR_SLOW_DOWN) {
        request_header_u64(r, "Retry-After", r->gate.retry_after_s > 0 ? r->gate.retry_after_s : 1);
    }
    if (access_charges(r)) {
        request_header_str(r, "x-amz-request-charged", "requester");
    }
    cors_vary(r);
}

/* The whole answer; r ends here. part: static, in HTTP's arena, or a buffer whose reference stays ours. */
static void reply_whole(struct request *r, unsigned status, struct http_part part)
{
    ASSERT(!r->replied);
    common_headers(r);
    r->replied = true;
    r->status = r->gone ? 0 : status;
    if (r->parent != NULL) {
        subrequest_end(r);
        request_dispose(r, 0);
        return;
    }
    struct http_request *http = r->http;
    struct arena scratch = r->scratch;
    struct http_response response = {
        .status = status,
        .headers = r->headers,
        .header_count = r->header_count,
        .content_length = 0,
    };
    request_dispose(r, http->is_head ? 0 : part.bytes.len);
    http_respond_whole(http, &response, part); /* copies the headers, which lie in scratch */
    arena_done(&scratch);
}

void request_reply_empty(struct request *r, unsigned status)
{
    reply_whole(r, status, (struct http_part){ SLICE_EMPTY, NULL });
}

/* Hands the bytes of r->out over: copied to where they outlive the request. */
static void reply_document(struct request *r, unsigned status)
{
    struct slice bytes = enc_slice(&r->out);
    struct slice copy = bytes.len <= REPLY_ARENA_BYTES_MAX ? arena_copy(r->arena, bytes) : SLICE_EMPTY;
    if (copy.data != NULL) { /* else it is long, or the arena is full */
        reply_whole(r, status, (struct http_part){ copy, NULL });
        return;
    }
    struct buffer *buffer = buffer_new(bytes.len);
    memcpy(buffer->data, bytes.data, bytes.len);
    buffer->len = bytes.len;
    reply_whole(r, status, (struct http_part){ buffer_slice(buffer), buffer });
    buffer_unref(buffer);
}

void request_reply_document(struct request *r, unsigned status, const char *content_type)
{
    request_header_str(r, "Content-Type", content_type);
    reply_document(r, status);
}

void request_reply_xml(struct request *r, unsigned status)
{
    request_reply_document(r, status, "application/xml");
}

void request_reply_json(struct request *r, unsigned status)
{
    request_header_str(r, "Content-Type", "application/json");
    reply_document(r, status);
}

void request_reply_start(struct request *r, unsigned status, uint64_t content_length)
{
    ASSERT(!r->replied);
    ASSERT(r->gate.is_authorized);
    ASSERT(r->parent == NULL);
    common_headers(r);
    r->replied = true;
    status = r->status_as != 0 ? r->status_as : status;
    r->status = status;
    r->head_ns = env_now_ns(r->gateway->config.env);
    struct http_response response = {
        .status = status,
        .headers = r->headers,
        .header_count = r->header_count,
        .content_length = (int64_t)content_length,
    };
    http_respond(r->http, &response);
}

/* ---- refusals ---- */

void error_document(struct enc *out, const struct s3_error_info *err, struct slice resource, const char *id,
                    const char *host_id)
{
    s3_error_write(out, err, resource, slice_str(id), slice_str(host_id));
}

static bool status_has_body(unsigned status)
{
    return status != 304 && status != 204;
}

void request_cause(struct request *r, const char *cause)
{
    if (r->cause == NULL) {
        r->cause = arena_strndup(&r->scratch, cause, strlen(cause));
    }
}

void request_cause_errc(struct request *r, enum errc code, const struct error *story)
{
    request_cause(r, story != NULL && story->code != ERRC_OK ? story->text : errc_text(code));
}

void request_cause_outcome(struct request *r, enum meta_outcome outcome)
{
    if (s3_error_status(outcome_to_s3(outcome)) >= 500) {
        request_cause(r, outcome_story(outcome));
    }
}

/* Elements that follow from the code and the request, wherever the error arose. */
static void subject_add(struct request *r)
{
    const enum s3_error code = r->err.code;
    const struct s3_param *upload = s3_param_get(&r->s3, "uploadId");
    struct slice ignored;
    if (r->err.extra_count > 0) {
        return;
    }
    if ((code == S3_ERROR_NO_SUCH_UPLOAD || code == S3_ERROR_INVALID_PART_ORDER) && upload != NULL) {
        s3_error_add(&r->err, "UploadId", upload->value);
    } else if (code == S3_ERROR_OBJECT_LOCK_CONFIGURATION_NOT_FOUND || code == S3_ERROR_BUCKET_ALREADY_OWNED_BY_YOU) {
        s3_error_add(&r->err, "BucketName", r->s3.bucket);
    } else if (code == S3_ERROR_CONDITIONAL_REQUEST_CONFLICT && upload != NULL) {
        s3_error_add(&r->err, "Key", r->s3.key);
        s3_error_add(&r->err, "Condition", slice_str(s3_value_get(&r->s3, "if-match", &ignored) ? "If-Match" : "If-None-Match"));
    }
}

/* Some libraries also ask for HTML first. Only a browser that navigates sends the second header. */
static bool is_link_in_browser(const struct request *r)
{
    return slice_starts(http_header_find(r->http, "Accept"), slice_str("text/html")) &&
           http_header_find(r->http, "Upgrade-Insecure-Requests").len > 0 && s3_param_get(&r->s3, "X-Amz-Security-Token") != NULL;
}

/* The recipient of a share link knows nothing of S3. Plain text cannot become a document of this origin. */
static void dead_link_reply(struct request *r, unsigned status)
{
    const char *cause = status == 404 ? "The file has been renamed, moved or deleted."
                                      : "It has expired, was revoked or is incomplete, or the file is no longer available.";
    enc_format(&r->out, "This link does not work.\n\n%s\nAsk the person who sent it for a new one.\n\n(%s, request %s)\n", cause,
               s3_error_told_code(&r->err), r->id);
    request_reply_document(r, status, "text/plain; charset=utf-8");
}

void request_fail(struct request *r)
{
    ASSERT(r->err.code != S3_ERROR_NONE);
    if (r->on_failure != NULL) {
        r->on_failure(r);
        return;
    }
    unsigned status = s3_error_told_status(&r->err);
    r->scratch.limit_bytes = REQUEST_SCRATCH_BYTES + REFUSAL_BYTES; /* whatever has filled it, the refusal goes out */
    if (status == 500 && r->cause == NULL) { /* whoever refused it left only what the client is told */
        request_cause(r, r->err.message != NULL ? r->err.message : s3_error_text(r->err.code));
    }
    if (r->site != NULL) {
        website_refused(r);
        return;
    }
    if (r->http->is_head || r->parent != NULL || !status_has_body(status)) {
        request_reply_empty(r, status);
        return;
    }
    subject_add(r);
    enc_reset(&r->out);
    if ((status == 400 || status == 403 || status == 404) && is_link_in_browser(r)) {
        dead_link_reply(r, status);
        return;
    }
    if (s3_route_is_control(&r->s3)) {
        s3_error_write_control(&r->out, &r->err, slice_str(r->id), slice_str(r->host_id));
    } else {
        error_document(&r->out, &r->err, r->s3.path, r->id, r->host_id);
    }
    request_reply_xml(r, status);
}

void request_fail_with(struct request *r, enum s3_error code, const char *message)
{
    r->err = (struct s3_error_info)S3_ERROR_INFO_INIT;
    (void)s3_fail(&r->err, code, message); /* returns the code that was given */
    request_fail(r);
}

void request_fail_errc(struct request *r, enum errc code, const struct error *story)
{
    ASSERT(code != ERRC_OK);
    const char *message = NULL;
    if (story != NULL && story->code != ERRC_OK && (code == ERRC_UNAVAILABLE || code == ERRC_NO_SPACE)) {
        message = arena_strndup(&r->scratch, story->text, strlen(story->text)); /* says what is missing */
    }
    request_cause_errc(r, code, story);
    request_fail_with(r, inner_errc_to_s3(code), message);
}

void request_fail_outcome(struct request *r, enum meta_outcome outcome)
{
    enum s3_error code = outcome_to_s3(outcome);
    ASSERT(code != S3_ERROR_NONE);
    if (outcome == META_QUOTA) {
        quota_check_refuse(r);
        return;
    }
    if (outcome == META_MIGRATING && r->replica == NULL && (r->s3.key.len > 0 || slice_equal_str(r->s3.method, "GET"))) {
        request_fail_with(r, S3_ERROR_SERVICE_UNAVAILABLE, MIGRATION_PREPARING_TEXT); /* that phase is short, so clients should retry */
        return;
    }
    if ((outcome == META_NO_KEY || outcome == META_NO_VERSION) && !access_may_list(r)) {
        code = S3_ERROR_ACCESS_DENIED; /* whether it is there is not everybody's business */
    } else if (outcome == META_NO_VERSION && request_migration_id_refused(r, &r->bucket, r->access.version_id)) {
        return;
    }
    request_cause_outcome(r, outcome);
    r->err = (struct s3_error_info)S3_ERROR_INFO_INIT;
    (void)s3_fail(&r->err, code, outcome_message(outcome)); /* returns the code that was given */
    if (code == S3_ERROR_NO_SUCH_BUCKET || code == S3_ERROR_BUCKET_NOT_EMPTY) {
        s3_error_add(&r->err, "BucketName", r->s3.bucket);
    } else if (code == S3_ERROR_NO_SUCH_KEY || code == S3_ERROR_NO_SUCH_VERSION) {
        const struct s3_param *version = s3_param_get(&r->s3, "versionId");
        s3_error_add(&r->err, "Key", r->s3.key);
        if (code == S3_ERROR_NO_SUCH_VERSION && version != NULL) {
            s3_error_add(&r->err, "VersionId", version->value);
        }
    }
    request_fail(r);
}
