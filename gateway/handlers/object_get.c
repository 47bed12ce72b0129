/*
 * GET and HEAD.
 *
 *   ASKED -> allowed? key? --(suffix range or part: its place is known)--> ASKED_AGAIN -+
 *               |                                                                        v
 *               +--> conditions -> range -> HEAD or nothing: answered; else object_stream
 *               +--> a transform is named or bound: object_transform
 *               +--> a key of Veeam's that is not stored: veeam_object makes its record
 *
 * At a gateway with a cache the first answer may be one of a moment ago: edge_read.h.
 * An object that a migration has yet to copy is authorized, asked for again with the help of its source, and then authorized as it is.
 */
#include "gateway/handlers/object_transform.h"
#include "gateway/handlers/veeam_object.h"
#include "gateway/request/object/archive_state.h"
#include "gateway/request/object/edge_read.h"
#include "gateway/request/object/expiration_header.h"
#include "gateway/request/object/object_attributes.h"
#include "gateway/request/object/object_record.h"
#include "gateway/request/object/object_stream.h"
#include "gateway/request/operations.h"
#include "gateway/request/request_migration.h"
#include "gateway/request/website.h"

#include "common/base/assert.h"
#include "common/base/crc64nvme.h"
#include "gateway/data/shard_prefetch.h"
#include "gateway/s3/s3_multipart.h"
#include "gateway/s3/s3_range.h"

#define WHOLE (1ull << 62)   /* longer than any object */
#define GET_TRIES_MAX 3      /* after that a 503: the client's retry starts over */

struct get_state {
    struct veeam_object veeam; /* first, as veeam_object_read() requires */
    bool is_virtual;           /* `reply` is of that object: nothing is stored */
    bool has_version;
    struct meta_version_ref version;
    struct slice range_text;     /* empty: no Range */
    uint32_t part_number;        /* 0: none */
    struct s3_overrides overrides;
    struct s3_conditions conditions;
    bool checksum_mode;
    bool wants_data;
    bool asked_data;             /* the first query asked for it */
    bool may_use_source;         /* the object has not arrived, and the caller may read it */
    bool is_at_edge;             /* the next is in use */
    struct edge_read edge;

    struct meta_object_reply reply; /* its slices live as long as the request */
    struct s3_range range;
    bool is_partial;
    struct byte_range ahead; /* to prefetch, because the range continues earlier ones */

    struct object_stream stream;
    unsigned tries;              /* starts over after an overwrite in between */
};

static void get_cleanup(struct request *r)
{
    struct get_state *state = r->state;
    object_stream_close(&state->stream);
}

/* ---- refusals ---- */

static void get_refuse(struct request *r, struct get_state *state)
{
    const struct meta_object_reply *reply = &state->reply;
    const struct meta_row *row = &reply->row;
    bool marker = row->delete_marker && (reply->outcome == META_NO_KEY || reply->outcome == META_OK);
    if (marker && state->has_version) {
        object_marker_refuse(r, row);
        return;
    }
    if (marker) {
        request_header_str(r, "x-amz-delete-marker", "true");
        request_header_version(r, "x-amz-version-id", row);
    }
    request_fail_outcome(r, marker ? META_NO_KEY : (enum meta_outcome)reply->outcome);
}

/* count: 0 of an object that was put in one piece, which is its only part. */
static void get_refuse_part(struct request *r, uint32_t count, uint32_t wanted)
{
    char *actual = arena_format(&r->scratch, "%u", count > 0 ? count : 1);
    char *asked = arena_format(&r->scratch, "%u", wanted);
    ASSERT(actual != NULL && asked != NULL);
    (void)s3_fail(&r->err, S3_ERROR_INVALID_PART_NUMBER, NULL); /* returns the code that was given */
    s3_error_add(&r->err, "ActualPartCount", slice_str(actual));
    s3_error_add(&r->err, "PartNumberRequested", slice_str(asked));
    request_fail(r);
}

/* ---- the head of the answer ---- */

static void version_header(struct request *r, const struct get_state *state)
{
    const struct meta_row *row = &state->reply.row;
    if (state->reply.bucket.versioning != META_VERSIONING_UNSET && !state->is_virtual) {
        request_header_version(r, "x-amz-version-id", row);
    }
    if (state->edge.is_found) {
        request_header_u64(r, "Age", state->edge.age_s);
    }
}

static void part_checksum_headers(struct request *r, const struct meta_object_reply *reply)
{
    struct checksum_value part;
    char text[CHECKSUM_TEXT_BYTES];
    checksum_from_meta(&reply->part_checksum, &part);
    if (part.kind != CHECKSUM_NONE) {
        part.type = CHECKSUM_FULL_OBJECT; /* the text of a part has no -N */
        (void)checksum_format(&part, text); /* the length is not needed */
        request_header_str(r, checksum_header(part.kind), text);
        request_header_str(r, "x-amz-checksum-type", checksum_type_name(CHECKSUM_COMPOSITE));
    }
}

/* That of the whole is sent with all of the data, also where a range or a part happens to be that (S3-SURFACE E9): a client
 * would check a part of the data against it as well. */
static void checksum_headers(struct request *r, const struct get_state *state)
{
    const struct meta_object_reply *reply = &state->reply;
    struct checksum_value value;
    if (!state->checksum_mode) {
        return;
    }
    checksum_from_meta(&reply->body.checksum, &value);
    if (state->part_number != 0 && reply->parts_count > 0 && value.type == CHECKSUM_COMPOSITE) {
        part_checksum_headers(r, reply);
    } else if (state->range.len == reply->row.size && (state->part_number == 0 || reply->parts_count <= 1)) {
        request_header_checksum(r, &value);
    }
}

static void get_headers(struct request *r, const struct get_state *state)
{
    const struct meta_object_reply *reply = &state->reply;
    request_header_etag(r, reply->row.etag);
    request_header_time(r, "Last-Modified", reply->row.mtime_ms);
    request_header_str(r, "Accept-Ranges", "bytes");
    if (request_config(r)->is_minio_exact && r->site == NULL) {
        request_header_str(r, "X-Content-Type-Options", "nosniff");
    }
    version_header(r, state);
    object_headers_write(r, &reply->row, &reply->body, &state->overrides);
    object_attributes_headers(r, &reply->attributes);
    request_seal_headers(r, &state->stream.seal);
    if (!state->has_version && !state->is_virtual) { /* it is the current one */
        expiration_header(r, r->s3.key, reply->row.size, reply->row.mtime_ms, reply->attributes.tags);
    }
    checksum_headers(r, state);
    if (state->part_number != 0 && reply->parts_count > 0) {
        request_header_u64(r, "x-amz-mp-parts-count", reply->parts_count);
    }
    if (state->is_partial) {
        char text[S3_CONTENT_RANGE_BYTES];
        (void)s3_range_format(&state->range, reply->row.size, text); /* the length is not needed */
        request_header_str(r, "Content-Range", text);
    }
}

static void get_start(struct request *r)
{
    const struct get_state *state = r->state;
    get_headers(r, state);
    request_reply_start(r, state->is_partial ? 206 : 200, state->range.len);
}

/* 304: what a cache needs and no more. */
static void get_not_modified(struct request *r, const struct get_state *state)
{
    struct meta_pair pair;
    request_header_etag(r, state->reply.row.etag);
    request_header_time(r, "Last-Modified", state->reply.row.mtime_ms);
    version_header(r, state);
    for (size_t at = 0; meta_pairs_next(state->reply.body.headers, &at, &pair);) {
        if (slice_equal_str(pair.name, "Cache-Control") || slice_equal_str(pair.name, "Expires")) {
            (void)request_header_named(r, pair.name, pair.value); /* checked when it came in */
        }
    }
    request_reply_empty(r, 304);
}

/* ---- sequential ranges ---- */

STATIC_ASSERT(RANGE_RUN_BYTES_MIN >= INLINE_BYTES_MAX, "a query that is extended returns no inline bytes");

static uint64_t object_hash(const struct request *r)
{
    return crc64nvme_update(crc64nvme(r->s3.bucket.data, r->s3.bucket.len), r->s3.key.data, r->s3.key.len);
}

/* Extends the stretch to ask for, so that the same query finds the extents to prefetch. A gateway's cache may have the bytes already. */
static void ahead_plan(struct request *r, struct get_state *state, struct s3_range *stretch)
{
    const struct byte_range range = { stretch->offset, stretch->offset + stretch->len };
    if (!state->asked_data || range.first == range.end || range.end >= WHOLE || request_config(r)->edge_cache != NULL) {
        return;
    }
    state->ahead = range_runs_plan(r->gateway->range_runs, object_hash(r), range);
    if (state->ahead.end > range.end) {
        stretch->len = state->ahead.end - range.first;
    }
}

/* Runs when the range's first bytes are here, so it cannot delay them, and a request that is refused causes no reads. */
static void ahead_start(struct request *r, const struct get_state *state)
{
    const struct byte_range range = { state->range.offset, state->range.offset + state->range.len };
    if (state->is_partial && range.end < state->reply.row.size) {
        range_runs_note(r->gateway->range_runs, object_hash(r), range, state->ahead);
        shard_prefetch(request_store(r), r->executor, &state->reply, state->ahead);
    }
}

static void get_send(struct request *r)
{
    ahead_start(r, r->state);
    get_start(r);
}

/* ---- from the record to the answer ---- */

static void get_answer(struct request *r, struct get_state *state)
{
    if (!state->wants_data || state->range.len == 0) {
        get_start(r);
        request_finish(r);
        return;
    }
    const struct meta_query more = {
        .type = META_QRY_EXTENTS,
        .bucket_id = state->reply.bucket.id,
        .key = r->s3.key,
        .has_version = true,
        .version = { .seq = state->reply.row.seq, .nonce = state->reply.row.nonce },
    };
    if (state->reply.inline_bytes.len == state->reply.row.size) { /* at an edge, or sealed: more than was asked for */
        state->reply.inline_bytes = slice_of(state->reply.inline_bytes.data + state->range.offset, state->range.len);
    }
    object_stream_send(&state->stream, &state->reply, &more, &state->range, get_send);
}

static void get_ask(struct request *r, struct get_state *state);

/* The version that was current is gone: an overwrite came in between, and another is current now. A key that was
 * there all the time must not be answered with an absence. */
static bool get_starts_over(const struct get_state *state, uint8_t outcome)
{
    return !state->has_version && (outcome == META_NO_VERSION || outcome == META_NO_KEY) &&
           state->tries < GET_TRIES_MAX;
}

/* The place of a suffix range or a part was not known before: ask again, for just this version and range. */
static void get_asked_again(struct request *r)
{
    struct get_state *state = r->state;
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call)) {
        return;
    }
    if (get_starts_over(state, call->op.object.outcome)) {
        state->tries++;
        state->is_partial = false;
        object_stream_unpin(&state->stream);
        get_ask(r, state);
        return;
    }
    if (call->op.object.outcome != META_OK) {
        request_fail_outcome(r, state->has_version ? (enum meta_outcome)call->op.object.outcome : META_STALE);
        return;
    }
    uint16_t parts_count = state->reply.parts_count;
    struct meta_checksum part_checksum = state->reply.part_checksum;
    state->reply = call->op.object;
    state->reply.parts_count = parts_count;
    state->reply.part_checksum = part_checksum;
    object_stream_pin_at(&state->stream, state->reply.index);
    if (request_seal_unpack(r, &state->stream.seal, &state->reply)) {
        get_answer(r, state);
    }
}

static void get_ask_again(struct request *r, struct get_state *state)
{
    const struct meta_row *row = &state->reply.row;
    struct meta_query query = {
        .type = META_QRY_OBJECT,
        .bucket_id = state->reply.bucket.id,
        .key = r->s3.key,
        .has_version = true,
        .version = { .seq = row->seq, .nonce = row->nonce },
        .want_body = true,
        .want_data = true,
        .range_first = state->range.offset,
        .range_length = state->range.len,
    };
    (void)request_query(r, &query, get_asked_again); /* found again as r->calls */
}

/* False, and answered, where the range can't be had. */
static bool range_choose(struct request *r, struct get_state *state)
{
    struct meta_object_reply *reply = &state->reply;
    if (state->part_number != 0) {
        if (reply->outcome == META_NO_PART) {
            get_refuse_part(r, reply->parts_count, state->part_number);
            return false;
        }
        bool whole = reply->parts_count == 0;
        state->range.offset = whole ? 0 : reply->part_offset;
        state->range.len = whole ? reply->row.size : reply->part_size;
        state->is_partial = state->range.len > 0; /* of no bytes there is no Content-Range */
        return true;
    }
    switch (s3_range_resolve(state->range_text, reply->row.size, &state->range)) {
    case S3_RANGE_WHOLE: return true;
    case S3_RANGE_PART: state->is_partial = true; return true;
    case S3_RANGE_UNSATISFIABLE: break;
    }
    request_range_refuse(r, state->range_text, reply->row.size);
    return false;
}

/* False, and answered, when a precondition does not hold. */
static bool conditions_hold(struct request *r, struct get_state *state)
{
    enum s3_condition_outcome outcome = object_condition_read(r, &state->conditions, &state->reply.row);
    if (outcome == S3_CONDITION_NOT_MODIFIED) {
        get_not_modified(r, state);
    }
    return outcome == S3_CONDITION_PASS;
}

static bool get_transformed(struct request *r, struct get_state *state)
{
    const struct transform_source source = { &state->reply, &state->stream, &state->conditions, &state->overrides,
                                             state->range_text.len > 0 || state->part_number != 0 };
    return object_transform(r, &source);
}

static bool has_overrides(const struct s3_overrides *overrides)
{
    return overrides->content_type.len > 0 || overrides->content_language.len > 0 || overrides->expires.len > 0 ||
           overrides->cache_control.len > 0 || overrides->content_disposition.len > 0 || overrides->content_encoding.len > 0;
}

/* A link with them can make a browser run a public object as HTML, so a bucket accepts that only if it follows MinIO. */
static enum s3_error overrides_check(struct request *r, const struct get_state *state, bool follows_minio)
{
    if (r->auth.principal->kind != PRINCIPAL_ANONYMOUS || !has_overrides(&state->overrides) ||
        (follows_minio && request_config(r)->is_minio_exact && r->site == NULL)) {
        return S3_ERROR_NONE;
    }
    return s3_fail(&r->err, S3_ERROR_INVALID_REQUEST, "Request specific response headers cannot be used for anonymous GET requests.");
}

static void get_opened(struct request *r)
{
    struct get_state *state = r->state;
    if (overrides_check(r, state, (state->reply.bucket.documents & META_DOC_BIT(META_DOC_MINIO_ACCESS)) != 0) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    if (!request_seal_unpack(r, &state->stream.seal, &state->reply)) {
        return;
    }
    if (r->site != NULL && website_found(r, &state->reply.body)) {
        return;
    }
    if (!state->is_virtual && object_transform_may_apply(r) && get_transformed(r, state)) {
        return;
    }
    const struct meta_row *row = &state->reply.row;
    if (state->range_text.len > 0 && !s3_condition_range(&r->s3, row->etag, row->mtime_ms)) {
        state->range_text = SLICE_EMPTY; /* the client's part is of another version: it gets all of this one */
        state->asked_data = false;
    }
    if (!conditions_hold(r, state) || !range_choose(r, state)) {
        return;
    }
    bool has_data = state->asked_data || state->edge.wants_all || !state->wants_data || state->range.len == 0;
    if (has_data || state->is_virtual || migration_row_is_at_source(row)) {
        get_answer(r, state);
    } else {
        get_ask_again(r, state);
    }
}

static void get_found(struct request *r, struct get_state *state)
{
    const enum seal_use use = state->wants_data || state->checksum_mode ? SEAL_BYTES : SEAL_RECORD;
    request_seal_open(r, &state->stream.seal, state->reply.body.user_metadata, use, get_opened);
}

static void get_tags_known(struct request *r)
{
    edge_read_learn(r);
    get_found(r, r->state);
}

/* The answer is never cached, because clients poll it to learn that a restore is complete. */
static void get_archived(struct request *r, struct get_state *state)
{
    edge_read_forget(r, &state->edge);
    if (!state->wants_data || !archive_state_forbids(r, &state->reply.row)) {
        get_found(r, state);
    }
}

static void get_allowed(struct request *r)
{
    struct get_state *state = r->state;
    bool found = state->reply.outcome == META_OK || state->reply.outcome == META_NO_PART;
    if (!found || state->reply.row.delete_marker) {
        edge_read_forget(r, &state->edge);
        get_refuse(r, state);
    } else if (state->reply.row.is_archived) {
        get_archived(r, state);
    } else if (!state->is_at_edge || state->edge.is_found || !edge_read_asks(r, &state->edge, &state->stream, get_tags_known)) {
        get_found(r, state);
    }
}

static void get_virtual_allowed(struct request *r)
{
    struct get_state *state = r->state;
    edge_read_forget(r, &state->edge);
    state->is_virtual = state->reply.outcome == META_OK;
    if (!state->is_virtual) {
        get_refuse(r, state);
    } else if (state->part_number > 1) {
        get_refuse_part(r, 0, state->part_number);
    } else {
        get_found(r, state);
    }
}

static void get_source_allowed(struct request *r)
{
    struct get_state *state = r->state;
    state->may_use_source = true;
    state->is_at_edge = false; /* the cache holds only what is stored here */
    object_stream_unpin(&state->stream);
    get_ask(r, state);
}

static void get_asked(struct request *r)
{
    struct get_state *state = r->state;
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call) ||
        (state->may_use_source && request_migration_awaits(r, MIGRATION_DESCRIBE, r->access.version_id, get_asked))) {
        return;
    }
    state->reply = call->op.object;
    state->edge.reply = enc_slice(&call->op.call.reply);
    object_stream_pin_at(&state->stream, state->reply.index);
    if (!state->has_version && veeam_object_is_wanted(r, &state->reply)) {
        veeam_object_read(r, &state->veeam, &state->reply, get_virtual_allowed);
        return;
    }
    access_object_read(r, &state->reply, state->reply.outcome == META_NOT_ARRIVED ? get_source_allowed : get_allowed);
}

/* ---- the request ---- */

/* The stretch to ask for at once, where it can be told without the size: everything, or from a first byte on. */
static bool stretch_guess(struct get_state *state, struct s3_range *ret)
{
    if (state->part_number != 0) {
        return false;
    }
    if (s3_range_resolve(state->range_text, WHOLE, ret) == S3_RANGE_WHOLE) {
        *ret = (struct s3_range){ 0, WHOLE };
        return true;
    }
    return ret->offset < WHOLE / 2; /* else it counts from the end */
}

static void get_ask(struct request *r, struct get_state *state)
{
    struct s3_range stretch = { 0, WHOLE };
    state->asked_data = state->edge.wants_all || (state->wants_data && stretch_guess(state, &stretch));
    ahead_plan(r, state, &stretch);
    struct meta_query query = {
        .type = META_QRY_OBJECT,
        .bucket = r->s3.bucket,
        .key = r->s3.key,
        .has_version = state->has_version,
        .version = state->version,
        .want_body = true,
        .want_data = state->asked_data,
        .range_first = state->asked_data ? stretch.offset : 0,
        .range_length = state->asked_data ? stretch.len : 0,
        .part_number = (uint16_t)state->part_number,
    };
    if (state->wants_data || state->edge.wants_all) {
        object_stream_pin(&state->stream);
    }
    (void)request_query(r, &query, get_asked); /* found again as r->calls */
}

static enum s3_error get_read_head(struct request *r, struct get_state *state)
{
    if (s3_headers_unsupported(&r->s3, &r->err) != S3_ERROR_NONE || request_seal_read(r, &state->stream.seal, false) != S3_ERROR_NONE ||
        object_version_read(r, &state->has_version, &state->version) != S3_ERROR_NONE ||
        s3_overrides_read(&r->s3, &state->overrides, &r->err) != S3_ERROR_NONE) {
        return r->err.code;
    }
    if (overrides_check(r, state, true) != S3_ERROR_NONE) { /* the bucket is not known yet: get_opened() checks again */
        return r->err.code;
    }
    if (!s3_value_get(&r->s3, "range", &state->range_text)) {
        state->range_text = SLICE_EMPTY;
    }
    if (s3_param_get(&r->s3, "partNumber") != NULL) {
        if (state->range_text.len > 0) {
            return s3_fail(&r->err, S3_ERROR_INVALID_REQUEST, "Cannot specify both Range header and partNumber query parameter");
        }
        if (s3_part_number_read(&r->s3, &state->part_number, &r->err) != S3_ERROR_NONE) {
            return r->err.code;
        }
    }
    s3_conditions_read(&r->s3, "", &state->conditions);
    return request_checksum_mode_read(r, &state->checksum_mode);
}

void object_get(struct request *r)
{
    struct get_state *state = request_zalloc(r, sizeof(*state));
    r->state = state;
    r->cleanup = get_cleanup;
    state->stream.request = r;
    state->wants_data = !r->http->is_head;
    if (get_read_head(r, state) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    state->is_at_edge = request_config(r)->edge_answers != NULL && !state->has_version && state->part_number == 0 && r->site == NULL;
    if (state->is_at_edge) {
        edge_read_begin(r, &state->edge, &state->stream, &state->reply);
    }
    if (state->edge.is_found) {
        access_object_read(r, &state->reply, get_allowed);
    } else {
        get_ask(r, state);
    }
}
