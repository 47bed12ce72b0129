/*
 * UpdateObjectEncryption: the object's key is wrapped anew, and no byte of it moves.
 *
 *   READING -> ASKED -> its key: opened -> wrapped -> COMMITTING -> answered
 *                ^                                        |
 *                +-- wrapped by somebody else meanwhile --+ (at most 3 times)
 */
#include "gateway/request/gateway_state.h"
#include "gateway/request/object/object_attributes.h"
#include "gateway/request/object/object_record.h"
#include "gateway/request/object/request_seal.h"
#include "gateway/request/operations.h"
#include "gateway/request/request_migration.h"

#include "gateway/s3/documents/s3_xml_read.h"

#define TRIES_MAX 3

struct update_state {
    struct s3_encryption wanted;
    struct meta_query query;
    struct request_seal seal;
    struct meta_command command;
    unsigned tries;
};

static void update_asked(struct request *r);

static void update_committed(struct request *r)
{
    struct update_state *state = r->state;
    if (request_call_failed(r, r->calls)) {
        return;
    }
    const struct meta_result *result = &r->calls->op.result;
    const bool has_changed = result->outcome == META_STALE || (result->outcome == META_NO_VERSION && !state->query.has_version);
    if (has_changed && ++state->tries < TRIES_MAX) {
        (void)request_query(r, &state->query, update_asked); /* found again as r->calls */
    } else if (result->outcome == META_LOCKED) {
        request_fail_with(r, S3_ERROR_ACCESS_DENIED, "The encryption of an object cannot be changed while Object Lock protects it.");
    } else if (result->outcome != META_OK) {
        request_fail_outcome(r, has_changed ? META_STALE : (enum meta_outcome)result->outcome);
    } else {
        object_version_header(r, result);
        request_reply_empty(r, 200);
    }
}

static bool is_of_account(struct slice key_arn, struct slice canonical_id)
{
    char id[CANONICAL_ID_BYTES + 1];
    const uint8_t *end = memmem(key_arn.data, key_arn.len, ":key/", strlen(":key/"));
    if (end == NULL || end - key_arn.data < ACCOUNT_NUMBER_BYTES) {
        return false;
    }
    account_canonical_id(slice_of(end - ACCOUNT_NUMBER_BYTES, ACCOUNT_NUMBER_BYTES), id);
    return slice_equal_str(canonical_id, id);
}

/* Whose key it is can destroy the version: that is the bucket's owner's right, and the operator's. */
static void update_wrapped(struct request *r)
{
    struct update_state *state = r->state;
    const struct slice arn = state->seal.wrap.arn;
    if (!is_of_account(arn, r->bucket.owner) && !is_of_account(arn, slice_str(r->gateway->canonical_id))) {
        request_fail_with(r, S3_ERROR_ACCESS_DENIED, "The KMS key must belong to the account that owns the bucket, or to the operator's.");
        return;
    }
    state->command.version_rewrap.after = state->seal.wrap.bytes;
    (void)request_propose(r, &state->command, update_committed); /* found again as r->calls */
}

static void update_opened(struct request *r)
{
    struct update_state *state = r->state;
    request_seal_rewrap(r, &state->seal, &state->wanted, update_wrapped);
}

static void update_asked(struct request *r)
{
    struct update_state *state = r->state;
    struct key_wrap wrap;
    if (request_call_failed(r, r->calls) || request_migration_awaits(r, MIGRATION_PULL, r->access.version_id, update_asked)) {
        return;
    }
    const struct meta_object_reply *reply = &r->calls->op.object;
    if (reply->row.delete_marker && state->query.has_version) {
        object_marker_refuse(r, &reply->row);
    } else if (reply->outcome != META_OK) {
        request_fail_outcome(r, (enum meta_outcome)reply->outcome);
    } else if (!key_wrap_find(reply->body.user_metadata, &wrap)) {
        request_seal_fail_damaged(r);
    } else if (wrap.mode != SSE_S3 && wrap.mode != SSE_KMS) {
        request_fail_with(r, S3_ERROR_INVALID_REQUEST,
                          arena_format(&r->scratch,
                                       "UpdateObjectEncryption is for SSE-S3 and SSE-KMS, and this object is %s: copy it onto itself with "
                                       "the encryption that you want.",
                                       sse_name(wrap.mode)));
    } else {
        state->command = (struct meta_command){ .type = META_CMD_VERSION_REWRAP };
        state->command.version_rewrap = (struct meta_version_rewrap){ .bucket_id = r->bucket.id, .key = r->s3.key, .seq = reply->row.seq,
                                                                      .nonce = reply->row.nonce, .before = wrap.bytes };
        request_seal_open(r, &state->seal, reply->body.user_metadata, SEAL_BYTES, update_opened);
    }
}

static void update_read(struct request *r)
{
    struct update_state *state = r->state;
    struct meta_query *query = &state->query;
    *query = (struct meta_query){ .type = META_QRY_OBJECT, .bucket_id = r->bucket.id, .key = r->s3.key, .want_body = true };
    if (s3_encryption_update_read(&r->scratch, r->body.document, &state->wanted, &r->err) != S3_ERROR_NONE ||
        object_version_read(r, &query->has_version, &query->version) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    (void)request_query(r, query, update_asked); /* found again as r->calls */
}

void object_encryption_update(struct request *r)
{
    struct update_state *state = request_zalloc(r, sizeof(*state));
    r->state = state;
    if (s3_headers_unsupported(&r->s3, &r->err) != S3_ERROR_NONE || request_seal_read(r, &state->seal, false) != S3_ERROR_NONE ||
        upload_body_prepare_document(r, S3_XML_BYTES_MAX, false) != S3_ERROR_NONE) {
        request_fail(r);
    } else {
        request_bucket_document(r, update_read);
    }
}
