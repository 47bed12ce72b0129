/*
 * RestoreObject: records the request, which features/tiering/restore_worker.h then carries out.
 *
 *   READING -> ASKED -> COMMITTING -> answered
 *                ^          |
 *                +----------+ the version was replaced or moved meanwhile (at most 3 times)
 */
#include "gateway/request/object/archive_state.h"
#include "gateway/request/object/object_attributes.h"
#include "gateway/request/object/object_record.h"
#include "gateway/request/operations.h"
#include "gateway/request/request_migration.h"
#include "gateway/s3/documents/s3_restore.h"

#define TRIES_MAX 3

struct restore_state {
    struct s3_restore wanted;
    struct meta_query query;
    unsigned tries;
};

static void restore_asked(struct request *r);

static void restore_committed(struct request *r)
{
    struct restore_state *state = r->state;
    if (request_call_failed(r, r->calls)) {
        return;
    }
    const struct meta_result *result = &r->calls->op.result;
    const bool has_changed = result->outcome == META_NO_VERSION || result->outcome == META_PRECONDITION;
    if (has_changed && ++state->tries < TRIES_MAX) {
        (void)request_query(r, &state->query, restore_asked); /* found again as r->calls */
    } else if (result->outcome == META_EXISTS) {
        request_fail_with(r, S3_ERROR_RESTORE_ALREADY_IN_PROGRESS, NULL);
    } else if (result->outcome != META_OK) {
        request_fail_outcome(r, has_changed ? META_STALE : (enum meta_outcome)result->outcome);
    } else {
        const bool was_restored = result->detail != 0;
        request_reply_empty(r, was_restored ? 200 : 202);
    }
}

static void restore_propose(struct request *r, const struct meta_row *row)
{
    const struct restore_state *state = r->state;
    struct meta_command command = { .type = META_CMD_VERSION_RESTORE };
    command.version_restore = (struct meta_version_restore){
        .step = META_RESTORE_REQUEST,
        .bucket_id = r->bucket.id,
        .key = r->s3.key,
        .seq = row->seq,
        .nonce = row->nonce,
        .days = state->wanted.days,
        .speed = (uint8_t)state->wanted.speed,
        .until_ms = s3_restore_expiry_ms(r->wall_ms, state->wanted.days, request_config(r)->lifecycle_day_ms),
    };
    (void)request_propose(r, &command, restore_committed); /* found again as r->calls */
}

static void restore_asked(struct request *r)
{
    const struct restore_state *state = r->state;
    if (request_call_failed(r, r->calls) || request_migration_awaits(r, MIGRATION_DESCRIBE, r->access.version_id, restore_asked)) {
        return;
    }
    const struct meta_object_reply *reply = &r->calls->op.object;
    if (reply->row.delete_marker && state->query.has_version) {
        object_marker_refuse(r, &reply->row);
    } else if (reply->outcome != META_OK) {
        request_fail_outcome(r, (enum meta_outcome)reply->outcome);
    } else if (migration_row_is_at_source(&reply->row)) {
        request_fail_with(r, S3_ERROR_INVALID_OBJECT_STATE,
                          "The object has not arrived from the migration's source yet. If it is archived, restore it at the source.");
    } else if (reply->row.is_archived) {
        restore_propose(r, &reply->row);
    } else if (archive_state_is_nominal(&reply->row)) {
        request_reply_empty(r, 200);
    } else {
        request_fail_with(r, S3_ERROR_INVALID_OBJECT_STATE, "Restore is not allowed for the object's current storage class");
    }
}

static void restore_read(struct request *r)
{
    struct restore_state *state = r->state;
    struct meta_query *query = &state->query;
    *query = (struct meta_query){ .type = META_QRY_OBJECT, .bucket_id = r->bucket.id, .key = r->s3.key };
    if (s3_restore_read(&r->scratch, r->body.document, &state->wanted, &r->err) != S3_ERROR_NONE ||
        object_version_read(r, &query->has_version, &query->version) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    (void)request_query(r, query, restore_asked); /* found again as r->calls */
}

void object_restore(struct request *r)
{
    r->state = request_zalloc(r, sizeof(struct restore_state));
    if (s3_headers_unsupported(&r->s3, &r->err) != S3_ERROR_NONE ||
        upload_body_prepare_document(r, S3_RESTORE_BYTES_MAX, false) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    request_bucket_document(r, restore_read);
}
