/*
 * CompleteMultipartUpload.
 *
 *   READING (document) -> ASKED (parts, page by page) -> (a condition: ASKED what is there) -> COMMITTING -> answered
 *                             |                                                                 ^    |
 *                             +-- no such upload: perhaps completed before, the record of that decides
 *                                                                       (is its object still there? ASKED)
 *
 * What the object will be is computed here from the stored parts; the commit compares the listed parts with
 * those that are stored then, so that a part replaced in between is noticed.
 */
#include "gateway/handlers/upload_expect.h"
#include "gateway/request/object/expiration_header.h"
#include "gateway/request/object/object_record.h"
#include "gateway/request/object/replica_request.h"
#include "gateway/request/object/request_seal.h"
#include "gateway/request/object/upload_target.h"
#include "gateway/request/operations.h"

#include "common/base/assert.h"
#include "common/base/bytes.h"
#include "gateway/keys/tag_seal.h"

#include <stdio.h>

#define PARTS_PAGE 1000

struct complete_state {
    uint8_t upload_id[UPLOAD_ID_BYTES];
    struct meta_conditions conditions;
    struct upload_expect expect;
    struct s3_complete_request wanted;
    struct s3_multipart_rules rules;
    struct request_seal seal;
    struct s3_stored_part *stored;
    size_t stored_count, stored_capacity;
    uint32_t marker;
    struct s3_completed completed;
    struct slice stored_tags;
    const struct meta_complete_part *parts; /* for the commit */
    bool repeated;                          /* the upload is gone */
    const struct meta_result *result;       /* of the commit */
};

/* ---- the answer ---- */

static struct slice location_make(struct request *r)
{
    struct enc out = ENC_INIT;
    struct slice host;
    if (!s3_header_get(&r->s3, "host", &host)) {
        host = SLICE_EMPTY;
    }
    const char *scheme = r->http->client_uses_tls ? "https://" : "http://";
    enc_raw(&out, scheme, strlen(scheme));
    enc_raw(&out, host.data, host.len);
    enc_raw(&out, r->s3.raw_path.data, r->s3.raw_path.len);
    struct slice location = arena_copy(&r->scratch, enc_slice(&out)); /* bounded by the head */
    enc_free(&out);
    return location;
}

static void complete_answer(struct request *r, const struct checksum_value *checksum)
{
    const struct complete_state *state = r->state;
    object_version_header_new(r, state->result);
    request_seal_headers(r, &state->seal);
    struct slice tags = state->stored_tags;
    if (!state->repeated && tags_open(request_store(r)->keys, &r->scratch, &tags) == ERRC_OK) {
        expiration_header(r, r->s3.key, state->completed.bytes, state->result->mtime_ms, tags);
    } else {
        expiration_header_unsized(r, r->s3.key, state->result->mtime_ms);
    }
    s3_result_complete(&r->out, location_make(r), r->s3.bucket, r->s3.key, state->result->etag, checksum);
    request_reply_xml(r, 200);
}

static void repeated_answer(struct request *r)
{
    complete_answer(r, &(const struct checksum_value){ .kind = CHECKSUM_NONE }); /* as AWS answers then */
}

static void object_asked(struct request *r)
{
    struct complete_state *state = r->state;
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call)) {
        return;
    }
    if (call->op.object.outcome != META_OK) {
        request_fail_outcome(r, META_NO_UPLOAD);
        return;
    }
    request_seal_open(r, &state->seal, call->op.object.body.user_metadata, SEAL_UPLOAD, repeated_answer);
}

/* The same Complete once more is a success only while its object is there (S3-SURFACE A10): a client that has lost the first answer
 * must not believe in one that was deleted since. */
static void object_ask(struct request *r, const struct meta_result *result)
{
    struct meta_query query = {
        .type = META_QRY_OBJECT,
        .bucket_id = r->bucket.id,
        .key = r->s3.key,
        .has_version = true,
        .version = { .seq = result->seq, .nonce = result->nonce },
        .want_body = true,
    };
    (void)request_query(r, &query, object_asked); /* found again as r->calls */
}

static void complete_committed(struct request *r)
{
    struct complete_state *state = r->state;
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call)) {
        return;
    }
    const struct meta_result *result = &call->op.result;
    state->result = result;
    if (result->outcome == META_NO_PART) {
        char *number = arena_format(&r->scratch, "%u", result->detail);
        ASSERT(number != NULL);
        (void)s3_fail(&r->err, S3_ERROR_INVALID_PART, NULL); /* returns the code that was given */
        s3_error_add(&r->err, "UploadId", state->rules.upload_id);
        s3_error_add(&r->err, "PartNumber", slice_str(number));
        request_fail(r);
        return;
    }
    if (result->outcome != META_OK) {
        object_write_refused(r, &state->conditions, (enum meta_outcome)result->outcome);
        return;
    }
    if (state->repeated) {
        object_ask(r, result);
        return;
    }
    struct checksum_value checksum;
    checksum_from_meta(&result->checksum, &checksum);
    complete_answer(r, &checksum);
}

/* ---- the commit ---- */

static void complete_propose(struct request *r)
{
    struct complete_state *state = r->state;
    struct env *env = request_config(r)->env;
    struct meta_command command = { .type = META_CMD_UPLOAD_COMPLETE };
    command.upload_complete = (struct meta_upload_complete){
        .bucket_id = r->bucket.id,
        .key = r->s3.key,
        .mtime_ms = env_wall_ms(env),
        .conditions = state->conditions,
        .etag = slice_str(state->completed.etag),
        .checksum = checksum_to_meta(&state->completed.checksum),
        .size = state->completed.bytes,
        .part_count = (uint32_t)state->wanted.part_count,
        .parts = state->parts,
    };
    memcpy(command.upload_complete.upload_id, state->upload_id, UPLOAD_ID_BYTES);
    env_random(env, &command.upload_complete.nonce, sizeof(command.upload_complete.nonce));
    r->has_written_size = true;
    r->written_size = state->completed.bytes;
    (void)request_propose(r, &command, complete_committed); /* found again as r->calls */
}

/* For the commit, which compares them. */
static void parts_list(struct request *r, const struct s3_stored_part *const *parts)
{
    struct complete_state *state = r->state;
    size_t count = state->wanted.part_count;
    struct meta_complete_part *out = request_zalloc(r, (count + 1) * sizeof(*out));
    for (size_t i = 0; i < count; i++) {
        const struct s3_stored_part *part = parts[i];
        out[i] = (struct meta_complete_part){
            .number = (uint16_t)part->number,
            .etag_md5 = slice_of(part->md5, MD5_BYTES),
            .checksum = slice_of(part->checksum.bytes, checksum_bytes(part->checksum.kind)),
        };
    }
    state->parts = out;
}

/* Whether he may is decided anew, right before it: document and parts have taken their time. */
static void complete_commit(struct request *r)
{
    access_again(r, complete_propose);
}

/*
 * A condition that holds, though the key was written or deleted after the upload began, is a conflict (S3-SURFACE E4): who uses it as a
 * lock would not notice. Uploads and versions are numbered by one counter. An object that was deleted without leaving a marker can't be
 * told from one that never was. Everything else is the commit's to judge, also whether this very Complete has been done meanwhile.
 */
static bool is_conflict(const struct complete_state *state, const struct meta_object_reply *reply)
{
    struct slice none_match = state->conditions.if_none_match;
    bool is_lock = none_match.len == 0 || slice_equal_str(none_match, "*"); /* with an ETag it is our own: P1 */
    return is_lock && !reply->row.is_imported && reply->row.seq > load_be64(state->upload_id) &&
           !slice_equal_str(reply->row.etag, state->completed.etag) && object_conditions_judge(&state->conditions, reply) == META_OK;
}

static void current_asked(struct request *r)
{
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call)) {
        return;
    }
    if (is_conflict(r->state, &call->op.object)) {
        request_fail_with(r, S3_ERROR_CONDITIONAL_REQUEST_CONFLICT, NULL);
    } else {
        complete_commit(r);
    }
}

static void current_ask(struct request *r)
{
    struct meta_query query = { .type = META_QRY_OBJECT, .bucket_id = r->bucket.id, .key = r->s3.key };
    (void)request_query(r, &query, current_asked); /* found again as r->calls */
}

static void complete_check(struct request *r)
{
    struct complete_state *state = r->state;
    size_t count = state->wanted.part_count;
    uint32_t *indexes = request_zalloc(r, (count + 1) * sizeof(*indexes));
    if (s3_complete_check(&state->wanted, state->stored, state->stored_count, &state->rules, &r->scratch, indexes,
                          &state->completed, &r->err) != S3_ERROR_NONE ||
        upload_expect_check(r, &state->expect, &state->rules, &state->completed) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    const struct s3_stored_part **parts = request_zalloc(r, (count + 1) * sizeof(*parts));
    for (size_t i = 0; i < count; i++) {
        ASSERT(indexes[i] < state->stored_count);
        parts[i] = &state->stored[indexes[i]];
    }
    parts_list(r, parts);
    if (object_conditions_any(&state->conditions)) {
        current_ask(r);
    } else {
        complete_commit(r);
    }
}

/*
 * The upload is not there. If it was completed before with this list, the metadata service remembers and
 * answers as then: the list's ETag says which list it was. Nothing else about the parts is known any more.
 */
static void complete_again(struct request *r)
{
    struct complete_state *state = r->state;
    size_t count = state->wanted.part_count;
    struct s3_stored_part *listed = request_zalloc(r, (count + 1) * sizeof(*listed));
    const struct s3_stored_part **parts = request_zalloc(r, (count + 1) * sizeof(*parts));
    struct s3_etag_fold etag;
    bool good = count > 0;
    s3_etag_fold_init(&etag);
    for (size_t i = 0; i < count && good; i++) {
        const struct s3_complete_part *part = &state->wanted.parts[i];
        good = s3_etag_single_parse(part->etag, listed[i].md5);
        s3_etag_fold_part(&etag, listed[i].md5);
        listed[i].number = part->number;
        listed[i].checksum = part->checksum;
        parts[i] = &listed[i];
    }
    s3_etag_fold_final(&etag, state->completed.etag);
    if (!good) {
        request_fail_outcome(r, META_NO_UPLOAD);
        return;
    }
    state->repeated = true;
    parts_list(r, parts);
    complete_commit(r);
}

/* ---- the stored parts ---- */

static void stored_append(struct request *r, struct complete_state *state, const struct meta_parts_reply *reply)
{
    size_t wanted = state->stored_count + reply->count;
    if (wanted > state->stored_capacity) {
        size_t capacity = 2 * wanted;
        struct s3_stored_part *stored = request_zalloc(r, capacity * sizeof(*stored));
        if (state->stored_count > 0) {
            memcpy(stored, state->stored, state->stored_count * sizeof(*stored));
        }
        state->stored = stored;
        state->stored_capacity = capacity;
    }
    for (uint32_t i = 0; i < reply->count; i++) {
        const struct meta_part *part = &reply->parts[i];
        struct s3_stored_part *out = &state->stored[state->stored_count++];
        ASSERT(part->etag_md5.len == MD5_BYTES);
        out->number = part->number;
        out->bytes = part->size;
        memcpy(out->md5, part->etag_md5.data, MD5_BYTES);
        checksum_from_meta(&part->checksum, &out->checksum);
    }
}

static void parts_ask(struct request *r);

static void parts_answered(struct request *r)
{
    struct complete_state *state = r->state;
    struct request_call *call = r->calls;
    if (request_call_failed(r, call)) {
        return;
    }
    const struct meta_parts_reply *reply = &call->op.parts;
    if (reply->outcome == META_NO_UPLOAD) {
        complete_again(r);
        return;
    }
    if (reply->outcome != META_OK) {
        request_fail_outcome(r, (enum meta_outcome)reply->outcome);
        return;
    }
    state->rules = upload_target_rules(r, &reply->upload.row);
    stored_append(r, state, reply);
    bool more = reply->truncated && reply->count > 0;
    const struct slice user_metadata = arena_copy(&r->scratch, reply->upload.user_metadata); /* some KiB */
    ASSERT(IMPLIES(user_metadata.len > 0, user_metadata.data != NULL));
    state->stored_tags = arena_copy(&r->scratch, reply->upload.attributes.tags);
    ASSERT(IMPLIES(state->stored_tags.len > 0, state->stored_tags.data != NULL));
    request_call_release(r, call); /* everything that is needed has been copied */
    if (more && state->stored_count < PARTS_MAX) {
        state->marker = state->stored[state->stored_count - 1].number;
        parts_ask(r);
        return;
    }
    request_seal_open(r, &state->seal, user_metadata, SEAL_UPLOAD, complete_check);
}

static void parts_ask(struct request *r)
{
    struct complete_state *state = r->state;
    struct meta_query query = {
        .type = META_QRY_LIST_PARTS,
        .bucket_id = r->bucket.id,
        .key = r->s3.key,
        .part_number = (uint16_t)state->marker,
        .limit = PARTS_PAGE,
    };
    memcpy(query.upload_id, state->upload_id, UPLOAD_ID_BYTES);
    (void)request_query(r, &query, parts_answered); /* found again as r->calls */
}

/* ---- the request ---- */

static void complete_parse(struct request *r)
{
    struct complete_state *state = r->state;
    if (r->body.document.len > 0) { /* without a list an unknown upload is told first: S3-SURFACE E19 */
        r->err.code = s3_xml_read_complete(&r->scratch, r->body.document, &state->wanted, &r->err);
    }
}

static void complete_read(struct request *r)
{
    request_parse(r, complete_parse, parts_ask);
}

void upload_complete(struct request *r)
{
    struct complete_state *state = request_zalloc(r, sizeof(*state));
    r->state = state;
    upload_target_read(r, state->upload_id);
    if (s3_headers_unsupported(&r->s3, &r->err) != S3_ERROR_NONE || replica_request_read(r) != S3_ERROR_NONE ||
        request_seal_read(r, &state->seal, false) != S3_ERROR_NONE ||
        object_conditions_read(r, &state->conditions) != S3_ERROR_NONE ||
        upload_body_prepare_document(r, S3_XML_COMPLETE_BYTES_MAX, false) != S3_ERROR_NONE ||
        upload_expect_read(r, &state->expect) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    /* The checksum headers of Complete speak of the object, not of the document; a trailer speaks of the document. */
    r->body.kind = r->body.wanted.trailer_kind;
    upload_body_run(r, NULL, complete_read);
}
