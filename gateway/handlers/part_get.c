/*
 * GetPart: one part of an upload, before and after the upload has become an object.
 *
 *   ASKED -> allowed? -> range -> key -> object_stream
 */
#include "gateway/handlers/object_transform.h"
#include "gateway/request/object/archive_state.h"
#include "gateway/request/object/object_record.h"
#include "gateway/request/object/object_stream.h"
#include "gateway/request/object/upload_target.h"
#include "gateway/request/operations.h"

#include "common/base/assert.h"
#include "gateway/s3/s3_etag.h"

struct part_state {
    uint8_t upload_id[UPLOAD_ID_BYTES];
    uint32_t number;
    struct slice range_text;        /* empty: no Range */
    bool checksum_mode;
    struct meta_object_reply reply; /* its slices live as long as the request */
    struct s3_range range;
    bool is_partial;
    struct object_stream stream;
};

static void part_cleanup(struct request *r)
{
    struct part_state *state = r->state;
    object_stream_close(&state->stream);
}

static void checksum_header_write(struct request *r, const struct meta_checksum *stored)
{
    char text[CHECKSUM_TEXT_BYTES];
    struct checksum_value value;
    checksum_from_meta(stored, &value);
    if (value.kind != CHECKSUM_NONE) {
        value.type = CHECKSUM_FULL_OBJECT; /* the text of a part has no -N */
        (void)checksum_format(&value, text); /* the length is not needed */
        request_header_str(r, checksum_header(value.kind), text);
    }
}

static void part_start(struct request *r)
{
    static const struct meta_body nothing;
    const struct part_state *state = r->state;
    const struct meta_object_reply *reply = &state->reply;
    char etag[S3_ETAG_BYTES];
    ASSERT(reply->body.checksum.value.len == MD5_BYTES);
    s3_etag_single(reply->body.checksum.value.data, etag);
    request_header_etag(r, slice_str(etag));
    request_header_str(r, "Accept-Ranges", "bytes");
    request_header_str(r, "x-amz-multipart-upload-status", reply->row.seq == 0 ? "IN_PROGRESS" : "COMPLETED");
    object_headers_write(r, &reply->row, &nothing, NULL); /* type and storage class */
    request_seal_headers(r, &state->stream.seal);
    if (reply->row.seq != 0 && reply->bucket.versioning != META_VERSIONING_UNSET) {
        request_header_version(r, "x-amz-version-id", &reply->row);
    }
    if (state->checksum_mode && !state->is_partial) {
        checksum_header_write(r, &reply->part_checksum);
    }
    if (state->is_partial) {
        char text[S3_CONTENT_RANGE_BYTES];
        (void)s3_range_format(&state->range, reply->part_size, text); /* the length is not needed */
        request_header_str(r, "Content-Range", text);
    }
    request_reply_start(r, state->is_partial ? 206 : 200, state->range.len);
}

static void part_send(struct request *r)
{
    struct part_state *state = r->state;
    if (state->range.len == 0) {
        part_start(r);
        request_finish(r);
        return;
    }
    struct meta_query more = {
        .type = META_QRY_PART,
        .bucket_id = state->reply.bucket.id,
        .key = r->s3.key,
        .part_number = (uint16_t)state->number,
    };
    memcpy(more.upload_id, state->upload_id, UPLOAD_ID_BYTES);
    memcpy(more.extent.bytes, state->reply.body.checksum.value.data, MD5_BYTES); /* another part of that number is not to go on with */
    object_stream_send(&state->stream, &state->reply, &more, &state->range, part_start);
}

static void part_allowed(struct request *r)
{
    struct part_state *state = r->state;
    if (request_transform_forbids(r, r->s3.bucket, r->bucket.owner, r->s3.key)) {
        return;
    }
    if (object_transform_is_named(r)) {
        request_fail_with(r, S3_ERROR_NOT_IMPLEMENTED, "A part cannot be transformed.");
        return;
    }
    if (state->reply.outcome == META_NO_PART) {
        request_fail_with(r, S3_ERROR_NO_SUCH_PART, NULL);
        return;
    }
    if (state->reply.outcome != META_OK) {
        request_fail_outcome(r, (enum meta_outcome)state->reply.outcome);
        return;
    }
    if (archive_state_forbids(r, &state->reply.row)) {
        return;
    }
    enum s3_range_outcome outcome = s3_range_resolve(state->range_text, state->reply.part_size, &state->range);
    if (outcome == S3_RANGE_UNSATISFIABLE) {
        request_range_refuse(r, state->range_text, state->reply.part_size);
        return;
    }
    state->is_partial = outcome == S3_RANGE_PART;
    request_seal_open(r, &state->stream.seal, state->reply.body.user_metadata, SEAL_BYTES, part_send);
}

static void part_asked(struct request *r)
{
    struct part_state *state = r->state;
    const struct request_call *call = r->calls;
    if (request_call_failed(r, call)) {
        return;
    }
    state->reply = call->op.object;
    object_stream_pin_at(&state->stream, state->reply.index);
    access_object_read(r, &state->reply, part_allowed);
}

void part_get(struct request *r)
{
    struct part_state *state = request_zalloc(r, sizeof(*state));
    r->state = state;
    r->cleanup = part_cleanup;
    state->stream.request = r;
    upload_target_read(r, state->upload_id);
    if (s3_headers_unsupported(&r->s3, &r->err) != S3_ERROR_NONE || request_seal_read(r, &state->stream.seal, false) != S3_ERROR_NONE ||
        s3_part_number_read(&r->s3, &state->number, &r->err) != S3_ERROR_NONE ||
        request_checksum_mode_read(r, &state->checksum_mode) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    if (!s3_value_get(&r->s3, "range", &state->range_text)) {
        state->range_text = SLICE_EMPTY;
    }
    struct meta_query query = {
        .type = META_QRY_PART,
        .bucket = r->s3.bucket,
        .key = r->s3.key,
        .part_number = (uint16_t)state->number,
        .want_data = true,
        .range_length = UINT64_MAX, /* what a Range means is known with the part's size */
    };
    memcpy(query.upload_id, state->upload_id, UPLOAD_ID_BYTES);
    object_stream_pin(&state->stream);
    (void)request_query(r, &query, part_asked); /* found again as r->calls */
}
