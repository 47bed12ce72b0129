/*
 * PutObject.
 *
 *   (class, key, conditions) ASKED  ->  READING -> FINISHING -> COMMITTING -> answered
 *          |                        |           |            |
 *          +---- refused -----------+-----------+------------+--> extents discarded, nothing visible
 *
 * Conditions and quotas are looked at before the body is asked for, to spare a hopeless upload, and decided at commit.
 */
#include "gateway/handlers/object_post.h"
#include "gateway/handlers/snowball_put.h"
#include "gateway/request/access/quota_check.h"
#include "gateway/request/object/expiration_header.h"
#include "gateway/request/object/object_attributes.h"
#include "gateway/request/object/object_record.h"
#include "gateway/request/object/object_upload.h"
#include "gateway/request/object/replica_request.h"
#include "gateway/request/object/write_class.h"
#include "gateway/request/operations.h"
#include "gateway/request/request_migration.h"

#include "common/base/assert.h"
#include "gateway/s3/minio_extensions.h"
#include "gateway/s3/s3_multipart.h"

struct put_state {
    struct object_record record;
    struct meta_attributes attributes;
    struct meta_conditions conditions;
    struct object_upload upload;
    struct meta_command command; /* made once: what the footer holds is what is committed */
    char etag[S3_ETAG_BYTES];
};

static void put_committed(struct request *r)
{
    struct put_state *state = r->state;
    const struct request_call *call = r->calls;
    object_upload_settle(&state->upload, call);
    if (request_call_failed(r, call)) {
        return;
    }
    const struct meta_result *result = &call->op.result;
    if (result->outcome != META_OK) {
        object_write_refused(r, &state->conditions, (enum meta_outcome)result->outcome);
        return;
    }
    request_header_etag(r, slice_str(state->etag));
    request_header_checksum(r, &r->body.checksum);
    object_version_header_new(r, result);
    request_seal_headers(r, &state->upload.seal);
    expiration_header(r, r->s3.key, state->command.object_put.row.size, result->mtime_ms, state->attributes.tags);
    if (r->body.form != NULL) {
        object_post_answer(r, state->etag);
    } else {
        if (state->record.storage_class.len > 0) { /* another than STANDARD */
            (void)request_header(r, "x-amz-storage-class", state->record.storage_class); /* a name of a class */
        }
        request_reply_empty(r, 200);
    }
}

static void command_make(struct request *r, struct put_state *state)
{
    state->command = (struct meta_command){ .type = META_CMD_OBJECT_PUT };
    state->command.object_put = (struct meta_object_put){
        .bucket_id = r->bucket.id,
        .key = r->s3.key,
        .conditions = state->conditions,
        .row = object_row(r, &state->record, slice_str(state->etag), r->body.seen_bytes, &r->body.checksum),
        .body = { .headers = state->record.headers,
                  .user_metadata = state->record.user_metadata,
                  .checksum = checksum_to_meta(&r->body.checksum) },
        .attributes = state->attributes,
    };
    request_seal_close(r, &state->upload.seal, &state->command.object_put.body, &state->command.object_put.attributes);
}

static void put_commit(struct request *r)
{
    const struct put_state *state = r->state;
    (void)request_propose(r, &state->command, put_committed); /* found again as r->calls */
}

static void put_written(struct request *r)
{
    struct put_state *state = r->state;
    if (!object_upload_failed(r, &state->upload)) {
        object_upload_into(&state->upload, &state->command.object_put);
        access_again(r, put_commit);
    }
}

/* The body is in and every comparison held. The record goes along as the footer of the last extent. */
static void put_read(struct request *r)
{
    struct put_state *state = r->state;
    if (r->err.code != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    s3_etag_single(r->body.md5, state->etag);
    command_make(r, state);
    object_upload_finish(r, &state->upload, &state->command, put_written);
}

static void put_fits(struct request *r)
{
    struct put_state *state = r->state;
    if (request_rate_upload(r)) {
        object_upload_open(r, &state->upload, NULL, 0);
        upload_body_run(r, state->upload.writer, put_read);
    }
}

static void put_begin(struct request *r)
{
    quota_check(r, (struct quota_write){ .bytes = upload_body_least_bytes(&r->body) }, put_fits);
}

static void put_asked(struct request *r)
{
    struct put_state *state = r->state;
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call) || request_migration_awaits(r, MIGRATION_DESCRIBE, SLICE_EMPTY, put_asked)) {
        return;
    }
    const struct meta_object_reply *reply = &call->op.object;
    enum meta_outcome outcome = object_conditions_judge(&state->conditions, reply);
    if (reply->outcome == META_NO_BUCKET) {
        request_fail_outcome(r, META_NO_BUCKET);
    } else if (outcome != META_OK) {
        object_write_refused(r, &state->conditions, outcome);
    } else {
        put_begin(r);
    }
}

static void put_keyed(struct request *r)
{
    struct put_state *state = r->state;
    if (!object_conditions_any(&state->conditions)) {
        put_begin(r);
        return;
    }
    struct meta_query query = { .type = META_QRY_OBJECT, .bucket_id = r->bucket.id, .key = r->s3.key };
    (void)request_query(r, &query, put_asked); /* found again as r->calls */
}

static void put_classed(struct request *r)
{
    struct put_state *state = r->state;
    request_seal_make(r, &state->upload.seal, put_keyed);
}

static void put_cleanup(struct request *r)
{
    struct put_state *state = r->state;
    object_upload_drop(&state->upload);
}

void object_put(struct request *r)
{
    if (request_config(r)->answers_as_minio && minio_extensions_is_snowball(&r->s3)) {
        snowball_put(r);
        return;
    }
    struct put_state *state = request_zalloc(r, sizeof(*state));
    r->state = state;
    r->cleanup = put_cleanup;
    if (object_record_read(r, &state->record) != S3_ERROR_NONE || replica_request_read(r) != S3_ERROR_NONE ||
        request_seal_read(r, &state->upload.seal, false) != S3_ERROR_NONE ||
        object_attributes_read(r, &state->attributes) != S3_ERROR_NONE ||
        object_lock_integrity(r, &state->attributes) != S3_ERROR_NONE ||
        object_conditions_read(r, &state->conditions) != S3_ERROR_NONE ||
        upload_body_prepare(r, S3_PUT_BYTES_MAX, CHECKSUM_CRC64NVME) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    if (r->replica != NULL) { /* for the footer: a salvage keeps its lock */
        state->attributes = r->replica->replica.attributes;
    }
    write_class_ask(r, state->record.storage_class, true, put_classed);
}
