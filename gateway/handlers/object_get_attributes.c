/*
 * GetObjectAttributes.
 *
 *   ASKED -> (parts that have checksums of their own are wanted: ASKED_PARTS) -> answered
 *              ^                                                    |
 *              +------ the version was overwritten in between ------+ (at most 3 times)
 */
#include "gateway/request/object/object_record.h"
#include "gateway/request/operations.h"
#include "gateway/request/request_migration.h"

#include "gateway/request/object/request_seal.h"
#include "gateway/s3/s3_attributes.h"

#define TRIES_MAX 3 /* after that a 503: the client's retry starts over */

struct attributes_state {
    struct s3_attributes_request wanted;
    bool has_version;
    struct meta_version_ref version;
    struct s3_conditions conditions;
    struct meta_object_reply reply;  /* its slices live as long as the request */
    struct checksum_value checksum;
    struct request_seal seal;
    bool needs_copy; /* sources do not list the parts of an object reliably */
    unsigned tries;
};

static void attributes_ask(struct request *r);

static void attributes_absent(struct request *r, const struct attributes_state *state)
{
    const struct meta_object_reply *reply = &state->reply;
    const struct meta_row *row = &reply->row;
    bool marker = row->delete_marker && (reply->outcome == META_NO_KEY || reply->outcome == META_OK);
    if (marker) {
        request_header_str(r, "x-amz-delete-marker", "true");
        request_header_version(r, "x-amz-version-id", row);
    }
    if (marker && state->has_version) {
        request_header_time(r, "Last-Modified", row->mtime_ms);
        request_header_str(r, "Allow", "DELETE");
        (void)s3_fail(&r->err, S3_ERROR_METHOD_NOT_ALLOWED, NULL); /* returns the code that was given */
        s3_error_add(&r->err, "Method", r->s3.method);
        s3_error_add(&r->err, "ResourceType", slice_str("DeleteMarker"));
        request_fail(r);
        return;
    }
    request_fail_outcome(r, marker ? META_NO_KEY : (enum meta_outcome)reply->outcome);
}

static void attributes_headers(struct request *r, const struct attributes_state *state)
{
    const struct meta_row *row = &state->reply.row;
    request_header_time(r, "Last-Modified", row->mtime_ms);
    if (state->reply.bucket.versioning != META_VERSIONING_UNSET) {
        request_header_version(r, "x-amz-version-id", row);
    }
}

/* False, and answered, when a precondition does not hold. */
static bool attributes_conditions_hold(struct request *r, const struct attributes_state *state)
{
    enum s3_condition_outcome outcome = object_condition_read(r, &state->conditions, &state->reply.row);
    if (outcome == S3_CONDITION_NOT_MODIFIED) {
        request_header_etag(r, state->reply.row.etag);
        attributes_headers(r, state);
        request_reply_empty(r, 304);
    }
    return outcome == S3_CONDITION_PASS;
}

static void attributes_answer(struct request *r, const struct s3_attribute_part *parts, size_t count, bool is_truncated)
{
    const struct attributes_state *state = r->state;
    const struct meta_row *row = &state->reply.row;
    struct s3_attributes_result result = {
        .request = &state->wanted,
        .etag = row->etag,
        .checksum = state->checksum,
        .storage_class = row->storage_class.len > 0 ? row->storage_class : slice_str("STANDARD"),
        .bytes = row->size,
        .parts_count = state->reply.parts_count,
        .lists_parts = state->checksum.type == CHECKSUM_COMPOSITE,
        .parts = parts,
        .part_count = count,
        .is_truncated = is_truncated,
    };
    attributes_headers(r, state);
    s3_result_attributes(&r->out, &result);
    request_reply_xml(r, 200);
}

static void parts_asked(struct request *r)
{
    struct attributes_state *state = r->state;
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call)) {
        return;
    }
    const struct meta_parts_reply *reply = &call->op.parts;
    if (reply->outcome == META_NO_VERSION && !state->has_version && state->tries < TRIES_MAX) {
        state->tries++;
        attributes_ask(r);
        return;
    }
    if (reply->outcome != META_OK) {
        request_fail_outcome(r, state->has_version ? (enum meta_outcome)reply->outcome : META_STALE);
        return;
    }
    struct s3_attribute_part *parts = request_zalloc(r, (reply->count + 1) * sizeof(*parts));
    for (uint32_t i = 0; i < reply->count; i++) {
        parts[i].number = reply->parts[i].number;
        parts[i].bytes = reply->parts[i].size;
        checksum_from_meta(&reply->parts[i].checksum, &parts[i].checksum);
    }
    attributes_answer(r, parts, reply->count, reply->truncated);
}

/* Parts are listed where they have checksums of their own, as AWS does: those of a full-object checksum are only counted. */
static void parts_ask(struct request *r)
{
    const struct attributes_state *state = r->state;
    uint32_t marker = state->wanted.part_marker;
    struct meta_query query = {
        .type = META_QRY_OBJECT_PARTS,
        .bucket_id = state->reply.bucket.id,
        .key = r->s3.key,
        .has_version = true,
        .version = { .seq = state->reply.row.seq, .nonce = state->reply.row.nonce },
        .part_number = (uint16_t)(marker < PARTS_MAX ? marker : PARTS_MAX),
        .limit = state->wanted.max_parts,
    };
    (void)request_query(r, &query, parts_asked); /* found again as r->calls */
}

static void attributes_opened(struct request *r)
{
    struct attributes_state *state = r->state;
    if (!request_seal_unpack(r, &state->seal, &state->reply) || !attributes_conditions_hold(r, state)) {
        return;
    }
    checksum_from_meta(&state->reply.body.checksum, &state->checksum);
    bool lists = (state->wanted.wanted & S3_ATTRIBUTE_OBJECT_PARTS) != 0 && state->reply.parts_count > 0 &&
                 state->checksum.type == CHECKSUM_COMPOSITE;
    if (lists && migration_row_is_at_source(&state->reply.row)) {
        state->needs_copy = true;
        attributes_ask(r);
    } else if (lists && state->wanted.max_parts > 0) {
        parts_ask(r);
    } else {
        attributes_answer(r, NULL, 0, false);
    }
}

static void attributes_allowed(struct request *r)
{
    struct attributes_state *state = r->state;
    if (state->reply.outcome != META_OK || state->reply.row.delete_marker) {
        attributes_absent(r, state);
        return;
    }
    const enum seal_use use = (state->wanted.wanted & S3_ATTRIBUTE_CHECKSUM) != 0 ? SEAL_BYTES : SEAL_RECORD;
    request_seal_open(r, &state->seal, state->reply.body.user_metadata, use, attributes_opened);
}

static void attributes_asked(struct request *r)
{
    struct attributes_state *state = r->state;
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call) ||
        request_migration_awaits(r, state->needs_copy ? MIGRATION_PULL : MIGRATION_DESCRIBE, r->access.version_id, attributes_asked)) {
        return;
    }
    state->reply = call->op.object;
    access_object_read(r, &state->reply, attributes_allowed);
}

static void attributes_ask(struct request *r)
{
    const struct attributes_state *state = r->state;
    struct meta_query query = {
        .type = META_QRY_OBJECT,
        .bucket = r->s3.bucket,
        .key = r->s3.key,
        .has_version = state->has_version,
        .version = state->version,
        .want_body = true,
    };
    (void)request_query(r, &query, attributes_asked); /* found again as r->calls */
}

void object_get_attributes(struct request *r)
{
    struct attributes_state *state = request_zalloc(r, sizeof(*state));
    r->state = state;
    if (s3_headers_unsupported(&r->s3, &r->err) != S3_ERROR_NONE || request_seal_read(r, &state->seal, false) != S3_ERROR_NONE ||
        s3_attributes_request_read(&r->s3, &state->wanted, &r->err) != S3_ERROR_NONE ||
        object_version_read(r, &state->has_version, &state->version) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    s3_conditions_read(&r->s3, "", &state->conditions);
    attributes_ask(r);
}
