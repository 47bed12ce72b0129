#include "gateway/handlers/parcel_body.h"

#include "common/base/bytes.h"
#include "common/base/crc32c.h"
#include "common/messages/node_messages.h"
#include "gateway/request/object/object_upload.h"
#include "gateway/request/object/replica_request.h"
#include "gateway/s3/s3_multipart.h"

#define BODY_BYTES_MAX (S3_PUT_BYTES_MAX + (256u << 20)) /* with the label, tags, and units that pieces begin or end in */

enum s3_error parcel_body_prepare(struct request *r, struct parcel_body *body)
{
    (void)s3_value_get(&r->s3, S3_SEALED_HEADER, &body->header); /* it is there */
    body->label_len = parcel_header_read(body->header);
    if (body->label_len == 0) {
        return s3_fail_argument(&r->err, "The value must be the length and SHA-256 of the encrypted replica's label.", S3_SEALED_HEADER,
                                body->header);
    }
    if (upload_body_prepare(r, BODY_BYTES_MAX, CHECKSUM_NONE) != S3_ERROR_NONE) {
        return r->err.code;
    }
    upload_body_hide_md5(&r->body);
    if (r->body.has_md5) {
        return s3_fail(&r->err, S3_ERROR_INVALID_ARGUMENT, "An encrypted replica has its own checksums and must not have a Content-MD5.");
    }
    return r->body.length_known ? S3_ERROR_NONE : s3_fail(&r->err, S3_ERROR_MISSING_CONTENT_LENGTH, NULL);
}

/* ---- the label ---- */

static enum s3_error label_open(struct request *r, struct parcel_body *body)
{
    char header[PARCEL_HEADER_BYTES];
    const struct slice bytes = slice_of(body->label_bytes, body->label_len);
    const struct parcel_label *label = &body->label;
    parcel_header_write(bytes, header);
    if (!slice_equal_str(body->header, header)) {
        return s3_fail(&r->err, S3_ERROR_BAD_DIGEST, "The encrypted replica's label does not match its header.");
    }
    if (!parcel_label_decode(bytes, request_zalloc(r, EXTENT_REFS_MAX * sizeof(*label->pieces)), &body->label) ||
        bytes.len + parcel_stored_bytes(label) + PARCEL_SUM_BYTES != r->body.length) {
        return s3_fail(&r->err, S3_ERROR_INVALID_ARGUMENT, "The encrypted replica's label is malformed or gives a different length.");
    }
    body->extents = request_zalloc(r, (label->count + 1) * sizeof(*body->extents));
    body->refs = request_zalloc(r, (label->count + 1) * sizeof(*body->refs));
    body->writers = request_zalloc(r, (label->count + 1) * sizeof(struct object_writer *));
    body->data = (struct object_writer_result){ .extents = body->extents, .refs = body->refs };
    return body->opened(r);
}

static size_t label_take(struct request *r, struct parcel_body *body, struct slice bytes)
{
    const size_t left = body->label_len - body->label_at, len = bytes.len < left ? bytes.len : left;
    memcpy(body->label_bytes + body->label_at, bytes.data, len);
    body->label_at += len;
    r->body.sink_is_over = len == left && label_open(r, body) != S3_ERROR_NONE;
    return len;
}

/* ---- pieces ---- */

static void result_add(struct parcel_body *body, const struct parcel_piece *piece, const struct object_writer_result *result)
{
    struct object_writer_result *all = &body->data;
    const bool is_first = all->extent_count == 0;
    if (result->status != ERRC_OK) {
        all->status = result->status;
        all->error = result->error;
        return;
    }
    if (!is_first && result->session != all->session) {
        all->status = error_set(&all->error, ERRC_UNAVAILABLE, "the session ended during a write");
        return;
    }
    all->data_kind = result->data_kind;
    all->inline_bytes = result->inline_bytes;
    all->session = result->session;
    all->map_revision = is_first || result->map_revision < all->map_revision ? result->map_revision : all->map_revision;
    if (result->extent_count > 0) {
        body->extents[all->extent_count] = result->extents[0];
        body->refs[all->extent_count++] = (struct extent_ref){ result->extents[0].id, piece->offset, piece->length, piece->key };
    }
}

static void piece_written(void *data, const struct object_writer_result *result)
{
    struct request *r = data;
    struct parcel_body *body = r->state;
    result_add(body, &body->label.pieces[body->at - 1], result);
    body->is_finishing = false;
    r->body.sink_is_over = body->data.status != ERRC_OK;
    upload_body_writer_ready(r);
}

static struct object_writer *writer_open(struct request *r, const struct parcel_body *body, const struct parcel_piece *piece)
{
    struct object_writer_params params = { .executor = r->executor,
                                           .span = r->span,
                                           .length = piece->stored_bytes,
                                           .class_k = r->class_k,
                                           .class_m = r->class_m,
                                           .class_medium = r->class_medium,
                                           .sealed_as = piece->transform,
                                           .never_inline = piece->transform.kind != TRANSFORM_NONE,
                                           .owner = body->owner,
                                           .on_ready = upload_body_writer_ready,
                                           .data = r };
    params.owner.bucket_id = r->bucket.id;
    params.owner.key = r->s3.key;
    params.owner.proposer_wall_ms = r->wall_ms;
    return object_writer_open(request_store(r), &params);
}

/* The last piece is finished only when the sum holds: it gets the footer. */
static size_t piece_take(struct request *r, struct parcel_body *body, struct slice bytes)
{
    const struct parcel_piece *piece = &body->label.pieces[body->at];
    struct object_writer **writer = &body->writers[body->at];
    *writer = *writer != NULL ? *writer : writer_open(r, body, piece);
    bytes.len = bytes.len < piece->stored_bytes - body->pushed ? bytes.len : (size_t)(piece->stored_bytes - body->pushed);
    const size_t len = object_writer_push(*writer, bytes);
    body->crc = crc32c_update(body->crc, bytes.data, len);
    body->pushed += len;
    if (body->pushed == piece->stored_bytes) {
        body->pushed = 0;
        body->owner.object_offset += piece->length;
        body->is_finishing = ++body->at < body->label.count;
        if (body->is_finishing) {
            object_writer_finish(*writer, SLICE_EMPTY, piece_written);
        }
    }
    return len;
}

static size_t sink(struct request *r, struct slice bytes)
{
    struct parcel_body *body = r->state;
    size_t taken = 0;
    while (taken < bytes.len && !body->is_finishing && !r->body.sink_is_over) {
        const struct slice rest = slice_skip(bytes, taken);
        const uint32_t at = body->at;
        if (body->label_at < body->label_len) {
            taken += label_take(r, body, rest);
        } else if (at == body->label.count) {
            body->sum[body->sum_at++] = bytes.data[taken++]; /* no more come than the label has told of */
        } else {
            taken += piece_take(r, body, rest);
            if (body->at == at) { /* it has all that there is, or is full */
                break;
            }
        }
    }
    return r->body.sink_is_over ? bytes.len : taken;
}

/* ---- the end ---- */

/* A salvage takes each extent for a reference from its first byte on, and knows no wrapped keys. */
static bool can_be_salvaged(const struct parcel_label *label)
{
    bool can = true;
    for (uint32_t i = 0; i < label->count; i++) {
        const struct parcel_piece *piece = &label->pieces[i];
        can = can && piece->offset == 0 && !piece->key.given &&
              (i + 1 == label->count || sealed_stored_bytes(piece->length) == piece->stored_bytes);
    }
    return can;
}

static void all_written(struct request *r, const struct parcel_body *body)
{
    if (body->data.status != ERRC_OK) {
        request_fail_errc(r, body->data.status, &body->data.error);
    } else {
        body->next(r);
    }
}

static void last_written(void *data, const struct object_writer_result *result)
{
    struct request *r = data;
    struct parcel_body *body = r->state;
    request_resume(r);
    result_add(body, &body->label.pieces[body->at - 1], result);
    all_written(r, body);
}

static void last_finish(struct request *r, struct parcel_body *body)
{
    struct enc footer = ENC_INIT;
    if (can_be_salvaged(&body->label)) {
        replica_request_footer(r, body->record, &footer);
    }
    request_hold(r);
    object_writer_finish(body->writers[body->at - 1], footer.len <= SHARD_FOOTER_BYTES_MAX ? enc_slice(&footer) : SLICE_EMPTY, last_written);
    enc_free(&footer);
}

static void body_read(struct request *r)
{
    struct parcel_body *body = r->state;
    if (r->err.code != S3_ERROR_NONE) {
        request_fail(r);
    } else if (body->data.status == ERRC_OK && (body->sum_at < sizeof(body->sum) || load_le32(body->sum) != body->crc)) {
        request_fail_with(r, S3_ERROR_BAD_DIGEST, "The encrypted replica's data does not match its checksum.");
    } else if (body->data.status == ERRC_OK && body->label.count > 0) {
        last_finish(r, body);
    } else {
        all_written(r, body);
    }
}

void parcel_body_run(struct request *r, struct parcel_body *body, request_step *next)
{
    body->next = next;
    body->label_bytes = request_zalloc(r, body->label_len);
    r->body.sink = sink;
    upload_body_run(r, NULL, body_read);
}

void parcel_body_settle(struct parcel_body *body, const struct request_call *commit)
{
    for (uint32_t i = 0; i < body->label.count; i++) {
        object_upload_settle(&(struct object_upload){ .writer = body->writers[i] }, commit);
        body->writers[i] = NULL;
    }
}

void parcel_body_drop(struct parcel_body *body)
{
    for (uint32_t i = 0; body->writers != NULL && i < body->label.count; i++) {
        object_upload_drop(&(struct object_upload){ .writer = body->writers[i] });
        body->writers[i] = NULL;
    }
}
