/*
 * CopyObject.
 *
 *   (class named, key) ASKED
 *     -> ASKED (source) -> (ETag or checksum must be computed: READING) -> COMMITTING -> answered
 *          ^               (another code: READING and WRITING)                |
 *          +---------- the source changed in between (at most 3 times) -------+
 *
 * Extents are shared where they are in the copy's code, and both or neither are sealed, in whatever modes. The ETag of a single-part
 * source is its MD5 and carries over; any other source is read once, to know it, unless the copy has an opaque ETag.
 */
#include "gateway/keys/version_etag.h"
#include "gateway/request/access/quota_check.h"
#include "gateway/request/object/copy_source.h"
#include "gateway/request/object/expiration_header.h"
#include "gateway/request/object/object_attributes.h"
#include "gateway/request/object/object_record.h"
#include "gateway/request/object/write_class.h"
#include "gateway/request/operations.h"

#include "common/base/assert.h"
#include "gateway/s3/s3_multipart.h"

#define COPY_TRIES_MAX 3

struct copy_state {
    struct copy_source source; /* first: copy_source finds itself as r->state */
    struct object_record record;
    struct meta_attributes attributes;
    struct meta_conditions conditions;
    enum checksum_kind wanted_kind;
    bool replaces;             /* x-amz-metadata-directive: REPLACE */
    bool replaces_tags;        /* x-amz-tagging-directive: REPLACE */
    struct object_upload upload; /* where the copy is in another code than the source */
    struct meta_command command;
    unsigned tries;
    char etag[S3_ETAG_BYTES];
    struct checksum_value checksum;
};

static void copy_asked(struct request *r);

static void copy_committed(struct request *r)
{
    struct copy_state *state = r->state;
    const struct request_call *call = r->calls;
    if (state->upload.writer != NULL) {
        object_upload_settle(&state->upload, call);
    }
    if (request_call_failed(r, call)) {
        return;
    }
    const struct meta_result *result = &call->op.result;
    if (result->outcome == META_STALE && ++state->tries < COPY_TRIES_MAX) {
        copy_source_done(r, &state->source);
        copy_source_ask(r, &state->source, copy_asked);
        return;
    }
    if (result->outcome != META_OK) {
        object_write_refused(r, &state->conditions, (enum meta_outcome)result->outcome);
        return;
    }
    copy_source_header(r, &state->source);
    object_version_header(r, result);
    request_seal_headers(r, &state->upload.seal);
    expiration_header(r, r->s3.key, state->source.range.len, result->mtime_ms,
                      state->replaces_tags ? state->attributes.tags : state->source.reply.attributes.tags);
    s3_result_copy(&r->out, slice_str(state->etag), result->mtime_ms, &state->checksum);
    request_reply_xml(r, 200);
}

/* Made once: what the footer holds of it is what is committed. */
static void command_make(struct request *r)
{
    struct copy_state *state = r->state;
    const struct copy_source *source = &state->source;
    struct object_record record = state->record;
    struct meta_attributes attributes = state->attributes; /* the source's lock stays with the source */
    if (!state->replaces) {
        record.headers = object_record_inherit(r, &state->record, &source->reply.body);
        record.user_metadata = source->reply.body.user_metadata;
    }
    if (!state->replaces_tags) {
        attributes.tags = source->reply.attributes.tags;
        request_meter_tags(r, attributes.tags);
    }
    state->command = (struct meta_command){ .type = META_CMD_OBJECT_PUT };
    state->command.object_put = (struct meta_object_put){
        .bucket_id = r->bucket.id,
        .key = r->s3.key,
        .conditions = state->conditions,
        .row = object_row(r, &record, slice_str(state->etag), source->range.len, &state->checksum),
        .body = { .headers = record.headers,
                  .user_metadata = record.user_metadata,
                  .checksum = checksum_to_meta(&state->checksum),
                  .data_kind = META_DATA_NONE },
        .attributes = attributes,
    };
    request_seal_close(r, &state->upload.seal, &state->command.object_put.body, &state->command.object_put.attributes);
}

static void copy_propose(struct request *r)
{
    const struct copy_state *state = r->state;
    (void)request_propose(r, &state->command, copy_committed); /* found again as r->calls */
}

static void copy_commit(struct request *r)
{
    struct copy_state *state = r->state;
    struct copy_source *source = &state->source;
    struct meta_body *body = &state->command.object_put.body;
    if (!copy_source_share(r, source, &state->upload.seal, 0)) {
        return;
    }
    if (source->inline_bytes.len > 0) {
        body->data_kind = META_DATA_INLINE;
        body->inline_bytes = source->inline_bytes;
        request_seal_close_inline(r, &state->upload.seal, body);
    } else if (source->extent_count > 0) {
        body->data_kind = META_DATA_EXTENTS;
        body->ref_count = source->extent_count;
        body->refs = source->refs;
    }
    access_again(r, copy_propose);
}

static void copy_written(struct request *r)
{
    struct copy_state *state = r->state;
    if (!object_upload_failed(r, &state->upload)) {
        object_upload_into(&state->upload, &state->command.object_put);
        access_again(r, copy_propose);
    }
}

static void copy_hashed(struct request *r)
{
    struct copy_state *state = r->state;
    if (sse_hides_md5(state->upload.seal.wrap.mode)) {
        request_opaque_etag(r, state->source.md5);
    }
    s3_etag_single(state->source.md5, state->etag);
    state->checksum = state->source.checksum;
    command_make(r);
    if (state->upload.writer != NULL) {
        object_upload_finish(r, &state->upload, &state->command, copy_written);
    } else {
        copy_commit(r);
    }
}

static void copy_fits(struct request *r)
{
    struct copy_state *state = r->state;
    const struct meta_object_reply *reply = &state->source.reply;
    struct checksum_value stored;
    checksum_from_meta(&reply->body.checksum, &stored);
    enum checksum_kind kind = state->wanted_kind != CHECKSUM_NONE ? state->wanted_kind : stored.kind;
    kind = kind != CHECKSUM_NONE ? kind : CHECKSUM_CRC64NVME;
    bool has_data = state->source.range.len > 0;
    if (has_data && !copy_source_shareable(r, &state->source, &state->upload.seal)) {
        copy_source_rewrite(r, &state->source, kind, &state->upload, NULL, 0, copy_hashed);
        return;
    }
    bool is_md5 = version_etag_is_md5(&reply->row, state->source.seal.wrap.mode), hides = sse_hides_md5(state->upload.seal.wrap.mode);
    if (stored.kind != kind || stored.type != CHECKSUM_FULL_OBJECT || !(is_md5 || hides || request_wants_opaque_etag(r))) {
        copy_source_hash(r, &state->source, kind, copy_hashed);
        return;
    }
    uint8_t etag[MD5_BYTES];
    if (hides || (!is_md5 && s3_etag_is_md5(reply->row.etag)) || !s3_etag_single_parse(reply->row.etag, etag)) { /* or of parts */
        request_opaque_etag(r, etag);
    }
    s3_etag_single(etag, state->etag);
    state->checksum = stored;
    command_make(r);
    copy_commit(r);
}

/* Copying in place is how objects are brought under a bucket's default encryption. */
static bool encryption_may_change(const struct request *r, const struct copy_state *state)
{
    const enum sse_mode before = state->source.seal.wrap.mode, after = state->upload.seal.wrap.mode;
    return after != SSE_NONE && (after != before || r->access.documents->encryption.mode != SSE_NONE);
}

/* Onto itself something has to change. */
static enum s3_error self_copy_check(struct request *r, const struct copy_state *state)
{
    struct slice ignored;
    const struct s3_copy_source *from = &state->source.from;
    bool itself = slice_equal(from->bucket, r->s3.bucket) && slice_equal(from->key, r->s3.key) && !state->source.has_version;
    if (!itself || state->replaces || state->wanted_kind != CHECKSUM_NONE || encryption_may_change(r, state) ||
        state->upload.seal.asked.mode != SSE_NONE || state->source.seal.asked.mode != SSE_NONE ||
        s3_value_get(&r->s3, "x-amz-storage-class", &ignored) || s3_value_get(&r->s3, "x-amz-website-redirect-location", &ignored)) {
        return S3_ERROR_NONE;
    }
    return s3_fail(&r->err, S3_ERROR_INVALID_REQUEST,
                   "This copy request is illegal because it is trying to copy an object to itself without changing "
                   "the object's metadata, storage class, website redirect location or encryption attributes.");
}

static void copy_asked(struct request *r)
{
    const struct copy_state *state = r->state;
    if (self_copy_check(r, state) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    quota_check(r, (struct quota_write){ .bytes = state->source.range.len }, copy_fits);
}

/* COPY (default) or `other`; anything else is an InvalidArgument. */
static enum s3_error directive_read(struct request *r, const char *name, const char *other, bool *ret_is_other)
{
    struct slice text;
    *ret_is_other = false;
    if (!s3_value_get(&r->s3, name, &text) || slice_equal_str(text, "COPY")) {
        return S3_ERROR_NONE;
    }
    if (!slice_equal_str(text, other)) {
        return s3_fail_argument(&r->err, "Unknown directive.", name, text);
    }
    *ret_is_other = true;
    return S3_ERROR_NONE;
}

static enum s3_error copy_read(struct request *r, struct copy_state *state)
{
    struct s3_checksum_request wanted;
    bool ignored; /* no object has annotations */
    if (object_record_read(r, &state->record) != S3_ERROR_NONE || request_seal_read(r, &state->upload.seal, false) != S3_ERROR_NONE ||
        directive_read(r, "x-amz-metadata-directive", "REPLACE", &state->replaces) != S3_ERROR_NONE ||
        directive_read(r, "x-amz-tagging-directive", "REPLACE", &state->replaces_tags) != S3_ERROR_NONE ||
        directive_read(r, "x-amz-object-annotation-directive", "EXCLUDE", &ignored) != S3_ERROR_NONE ||
        object_attributes_read(r, &state->attributes) != S3_ERROR_NONE ||
        object_conditions_read(r, &state->conditions) != S3_ERROR_NONE ||
        s3_checksum_request_read(&r->s3, &wanted, &r->err) != S3_ERROR_NONE ||
        copy_source_read(r, &state->source, false) != S3_ERROR_NONE) {
        return r->err.code;
    }
    state->source.copies_tags = !state->replaces_tags;
    state->wanted_kind = wanted.wanted_kind;
    return S3_ERROR_NONE;
}

static void copy_cleanup(struct request *r)
{
    struct copy_state *state = r->state;
    object_upload_drop(&state->upload);
    copy_source_done(r, &state->source);
}

static void copy_keyed(struct request *r)
{
    struct copy_state *state = r->state;
    copy_source_ask(r, &state->source, copy_asked);
}

static void copy_classed(struct request *r)
{
    struct copy_state *state = r->state;
    request_seal_make(r, &state->upload.seal, copy_keyed);
}

void object_copy(struct request *r)
{
    struct copy_state *state = request_zalloc(r, sizeof(*state));
    r->state = state;
    r->cleanup = copy_cleanup;
    if (copy_read(r, state) != S3_ERROR_NONE) {
        request_fail(r);
        return;
    }
    write_class_ask(r, state->record.storage_class, true, copy_classed);
}
