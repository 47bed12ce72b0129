/*
 *   READING -> (decode, hash) -> PUSHING -> READING ... end -> HASHING -> compare -> next
 *                                  |  ^ on_ready of the writer
 *                                  v  |
 *                                WAITING
 *
 * One thing is pending while the body runs: a piece asked of HTTP, the writer's on_ready, the caller's rate, or, when all bytes are here,
 * what is left of their hashing.
 */
#include "gateway/request/object/upload_body.h"

#include "common/base/assert.h"
#include "common/base/base64.h"
#include "common/base/crypto/hash_feed.h"
#include "common/base/hex.h"
#include "gateway/request/gateway_state.h"
#include "gateway/request/handler_request.h"
#include "gateway/request/subrequest.h"

#define SHA_LANES_BYTES_MIN (256u << 10) /* A shorter body has too few chunks, and rarely overlaps with another. */

/* ---- what the head says ---- */

static enum s3_error decoded_length_read(struct request *r, bool *ret_has, uint64_t *ret_bytes)
{
    struct slice text = SLICE_EMPTY;
    uint64_t value = 0;
    (void)s3_header_get(&r->s3, "x-amz-decoded-content-length", &text); /* absent: empty */
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < '0' || text.data[i] > '9' || value > UINT64_MAX / 16) {
            return s3_fail(&r->err, S3_ERROR_MISSING_CONTENT_LENGTH, NULL);
        }
        value = value * 10 + (uint64_t)(text.data[i] - '0');
    }
    *ret_has = text.len > 0;
    *ret_bytes = value;
    return S3_ERROR_NONE;
}

static enum s3_error length_read(struct request *r, bool document)
{
    struct upload_body *body = &r->body;
    struct slice ignored;
    int64_t sent = r->http->content_length; /* -1: in chunks of HTTP */
    bool has_decoded = false;
    uint64_t decoded = 0;
    body->has_body = sent != 0;
    if (r->parent != NULL) {
        body->length = subrequest_body_bytes(r);
        body->length_known = true;
        return S3_ERROR_NONE;
    }
    if (auth_payload_is_chunked(r->auth.payload)) {
        body->length = r->auth.decoded_bytes;
        body->length_known = true;
        return S3_ERROR_NONE;
    }
    if (decoded_length_read(r, &has_decoded, &decoded) != S3_ERROR_NONE) {
        return r->err.code;
    }
    body->length = sent >= 0 ? (uint64_t)sent : decoded;
    body->length_known = sent == 0 ? document || s3_header_get(&r->s3, "content-length", &ignored) : sent > 0 || has_decoded;
    if (!body->length_known && !document && sent == 0) {
        return s3_fail(&r->err, S3_ERROR_MISSING_CONTENT_LENGTH, NULL);
    }
    if (has_decoded && decoded != body->length) { /* in chunks of AWS that nothing announces: they would be stored as data */
        (void)s3_fail(&r->err, S3_ERROR_INCOMPLETE_BODY, NULL); /* returned below, with elements */
        s3_error_add_number(&r->err, &r->scratch, "NumberBytesExpected", decoded);
        s3_error_add_number(&r->err, &r->scratch, "NumberBytesProvided", body->length);
        return S3_ERROR_INCOMPLETE_BODY;
    }
    return S3_ERROR_NONE;
}

static enum s3_error too_large(struct request *r, uint64_t bytes, uint64_t bytes_max)
{
    char *proposed = arena_format(&r->scratch, "%llu", (unsigned long long)bytes);
    char *max = arena_format(&r->scratch, "%llu", (unsigned long long)bytes_max);
    ASSERT(proposed != NULL && max != NULL);
    enum s3_error code = s3_fail(&r->err, S3_ERROR_ENTITY_TOO_LARGE, NULL);
    s3_error_add(&r->err, "ProposedSize", slice_str(proposed));
    s3_error_add(&r->err, "MaxSizeAllowed", slice_str(max));
    return code;
}

/* Of a form the file is some of what is left of the body. */
static enum s3_error form_length_read(struct request *r, uint64_t bytes_max)
{
    struct upload_body *body = &r->body;
    body->has_body = true;
    body->slack_bytes = S3_FORM_BEHIND_BYTES_MAX;
    body->bytes_max = body->bytes_max < bytes_max ? body->bytes_max : bytes_max;
    uint64_t least = upload_body_least_bytes(body);
    return least > body->bytes_max ? too_large(r, least, body->bytes_max) : S3_ERROR_NONE;
}

static enum s3_error digests_read(struct request *r)
{
    struct upload_body *body = &r->body;
    enum s3_error code = s3_content_md5_read(&r->s3, &body->has_md5, body->wanted_md5, &r->err);
    if (code != S3_ERROR_NONE) {
        return code;
    }
    return s3_checksum_request_read(&r->s3, &body->wanted, &r->err);
}

/* Which algorithm runs: that of the value, else of the trailer, else the one named, else the default. */
static void kind_choose(struct upload_body *body, enum checksum_kind kind_default)
{
    if (body->wanted.value.kind != CHECKSUM_NONE) {
        body->kind = body->wanted.value.kind;
    } else if (body->wanted.trailer_kind != CHECKSUM_NONE) {
        body->kind = body->wanted.trailer_kind;
    } else if (body->wanted.wanted_kind != CHECKSUM_NONE) {
        body->kind = body->wanted.wanted_kind;
    } else {
        body->kind = kind_default;
    }
}

static bool hash_is_claimed(const struct request *r)
{
    return r->auth.payload == AUTH_PAYLOAD_SHA256 || r->auth.payload == AUTH_PAYLOAD_NO_HASH;
}

static bool sha_suits_feed(const struct request *r)
{
    return hash_is_claimed(r) && r->body.length >= SHA_LANES_BYTES_MIN && hash_feed_pays_off(HASH_SHA256);
}

static bool sha_is_inline(const struct request *r)
{
    return r->body.hashes_sha && (r->body.feed == NULL || !sha_suits_feed(r));
}

static bool chunks_suit_feed(const struct request *r)
{
    return auth_payload_has_chunk_signatures(r->auth.payload) && r->body.length >= SHA_LANES_BYTES_MIN && hash_lanes(HASH_SHA256) > 1;
}

static void on_hashed(void *data);

/* Returns NULL if no hash of this body gains from vector lanes. */
static struct hash_feed *feed_open(struct request *r)
{
    const struct upload_body *body = &r->body;
    if (body->slack_bytes > 0 || body->length < HASH_FEED_BYTES_MIN || body->length <= request_store(r)->config.inline_bytes_max) {
        return NULL;
    }
    const struct hash_feed_params params = {
        .executor = r->executor,
        .length = body->length,
        .computes = { [HASH_MD5] = !body->is_opaque, [HASH_SHA256] = sha_suits_feed(r) },
        .hashes_chunks = chunks_suit_feed(r),
        .on_hashed = on_hashed,
        .data = r,
    };
    return params.computes[HASH_MD5] || params.computes[HASH_SHA256] || params.hashes_chunks ? hash_feed_new(&params) : NULL;
}

static void feed_close(struct upload_body *body)
{
    hash_feed_end(body->feed);
    body->feed = NULL;
}

enum s3_error upload_body_prepare(struct request *r, uint64_t bytes_max, enum checksum_kind kind_default)
{
    bool is_form = r->body.form != NULL;
    enum s3_error code = is_form ? form_length_read(r, bytes_max) : length_read(r, false);
    if (code == S3_ERROR_NONE && !is_form && !r->body.length_known) { /* in chunks of HTTP that nothing announces: S3-SURFACE P6 */
        r->body.length = bytes_max;
        r->body.slack_bytes = bytes_max;
    }
    if (code == S3_ERROR_NONE && !is_form && r->body.length > bytes_max) {
        code = too_large(r, r->body.length, bytes_max);
    }
    if (code == S3_ERROR_NONE) {
        code = digests_read(r);
    }
    if (code == S3_ERROR_NONE) {
        kind_choose(&r->body, kind_default);
        r->body.is_opaque = request_wants_opaque_etag(r) && !r->body.has_md5;
        r->body.feed = feed_open(r);
    }
    return code;
}

void upload_body_hide_md5(struct upload_body *body)
{
    body->hides_md5 = true;
    body->is_opaque = !body->has_md5;
    if (body->is_opaque && body->feed != NULL) {
        feed_close(body);
        body->feed = feed_open(container_of(body, struct request, body));
    }
}

enum s3_error upload_body_prepare_document(struct request *r, uint64_t bytes_max, bool needs_integrity)
{
    struct upload_body *body = &r->body;
    body->is_document = true;
    enum s3_error code = length_read(r, true);
    if (code == S3_ERROR_NONE && body->length_known && body->length > bytes_max) {
        code = s3_fail(&r->err, S3_ERROR_MAX_MESSAGE_LENGTH_EXCEEDED, NULL);
    }
    bool is_empty = body->length_known && body->length == 0; /* which the reader of the document says */
    if (code == S3_ERROR_NONE && needs_integrity && !is_empty && !s3_has_integrity(&r->s3)) {
        code = s3_fail(&r->err, S3_ERROR_INVALID_REQUEST,
                       "Missing required header for this request: Content-MD5 OR x-amz-checksum-*");
    }
    if (code == S3_ERROR_NONE) {
        code = digests_read(r);
    }
    if (code == S3_ERROR_NONE) {
        kind_choose(body, CHECKSUM_NONE);
        body->length = body->length_known ? body->length : bytes_max;
    }
    return code;
}

/* ---- the end: everything is compared ---- */

static enum s3_error sha_judge(struct request *r, const uint8_t sha[SHA256_BYTES])
{
    bool is_hash = r->auth.payload == AUTH_PAYLOAD_SHA256;
    if (is_hash && memcmp(sha, r->auth.payload_sha256, SHA256_BYTES) == 0) { /* a digest of public bytes, no secret */
        return S3_ERROR_NONE;
    }
    char *ours = request_zalloc(r, 2 * SHA256_BYTES + 1);
    hex_encode(sha, SHA256_BYTES, ours);
    enum s3_error code = s3_fail(&r->err, S3_ERROR_XAMZ_CONTENT_SHA256_MISMATCH, NULL);
    s3_error_add(&r->err, "ClientComputedContentSHA256", r->auth.payload_text);
    s3_error_add(&r->err, "S3ComputedContentSHA256", slice_str(ours));
    return code;
}

static enum s3_error compare_sha(struct request *r)
{
    struct upload_body *body = &r->body;
    if (!body->hashes_sha) {
        return S3_ERROR_NONE;
    }
    if (sha_is_inline(r)) {
        digest_final(&body->sha_digest, body->sha);
    } else {
        hash_feed_final(body->feed, HASH_SHA256, body->sha);
    }
    return sha_judge(r, body->sha);
}

enum s3_error upload_body_check_empty(struct request *r)
{
    uint8_t sha[SHA256_BYTES];
    const bool needs_length = r->s3.operation == S3_OPERATION_PUT_OBJECT || r->s3.operation == S3_OPERATION_UPLOAD_PART;
    if (!hash_is_claimed(r) || (needs_length && s3_header_count(&r->s3, "content-length") == 0)) { /* that is a 411 later */
        return S3_ERROR_NONE;
    }
    sha256_once("", 0, sha);
    return sha_judge(r, sha);
}

static enum s3_error compare_md5(struct request *r)
{
    struct upload_body *body = &r->body;
    if (!body->has_md5 || memcmp(body->md5, body->wanted_md5, MD5_BYTES) == 0) { /* public bytes, no secret */
        return S3_ERROR_NONE;
    }
    char *wanted = request_zalloc(r, 2 * MD5_BYTES + 1);
    char *ours = request_zalloc(r, base64_len(MD5_BYTES) + 1);
    if (body->is_document) { /* S3-SURFACE B10 */
        (void)base64_encode(body->wanted_md5, MD5_BYTES, wanted); /* the length is not needed */
    } else {
        hex_encode(body->wanted_md5, MD5_BYTES, wanted); /* the one in hex, the other in base64: so S3 shows them */
    }
    (void)base64_encode(body->md5, MD5_BYTES, ours); /* the length is not needed */
    enum s3_error code = s3_fail(&r->err, S3_ERROR_BAD_DIGEST, "The Content-MD5 you specified did not match what we received.");
    s3_error_add(&r->err, "ExpectedDigest", slice_str(wanted));
    s3_error_add(&r->err, "CalculatedDigest", slice_str(ours));
    return code;
}

/* The trailer's value, once the stream is whole, stands where a header's would. */
static enum s3_error trailer_take(struct request *r)
{
    struct upload_body *body = &r->body;
    if (body->wanted.trailer_kind == CHECKSUM_NONE || !body->is_chunked) {
        return S3_ERROR_NONE;
    }
    struct slice text = s3_trim(auth_chunked_trailer(&body->chunked));
    if (!checksum_parse(body->wanted.trailer_kind, text, &body->wanted.value)) {
        return s3_fail(&r->err, S3_ERROR_INVALID_REQUEST, arena_format(&r->scratch, "Value for %s trailing header is invalid.",
                                                                       checksum_header(body->wanted.trailer_kind)));
    }
    return S3_ERROR_NONE;
}

/* Of most bodies the MD5 is known, and of some the SHA-256: no second sum is made for these. */
static bool has_sum(const struct upload_body *body, enum checksum_kind kind)
{
    return kind != CHECKSUM_NONE && !(kind == CHECKSUM_MD5 && !body->is_opaque) && !(kind == CHECKSUM_SHA256 && body->hashes_sha);
}

static struct checksum_value sum_final(const struct upload_body *body, enum checksum_kind kind, struct checksum *sum)
{
    struct checksum_value value = { .kind = kind, .type = CHECKSUM_FULL_OBJECT };
    if (has_sum(body, kind)) {
        checksum_final(sum, value.bytes);
    } else {
        memcpy(value.bytes, kind == CHECKSUM_MD5 ? body->md5 : body->sha, checksum_bytes(kind));
    }
    return value;
}

static enum s3_error compare_checksum(struct request *r)
{
    struct upload_body *body = &r->body;
    if (body->also_kind != CHECKSUM_NONE) {
        body->also = sum_final(body, body->also_kind, &body->also_sum);
    }
    if (body->kind == CHECKSUM_NONE) {
        return S3_ERROR_NONE;
    }
    body->checksum = sum_final(body, body->kind, &body->sum);
    if (body->wanted.value.kind != CHECKSUM_NONE && !checksum_equal(&body->wanted.value, &body->checksum)) {
        const char *message = arena_format(&r->scratch, "The %s you specified did not match the calculated checksum.",
                                           checksum_name(body->kind));
        return s3_fail(&r->err, S3_ERROR_BAD_DIGEST, message);
    }
    return S3_ERROR_NONE;
}

static enum s3_error form_compare(struct request *r)
{
    const struct upload_body *body = &r->body;
    enum s3_error code = s3_form_finish(body->form, &r->err);
    if (code == S3_ERROR_NONE && body->seen_bytes < body->bytes_min) {
        char *min = arena_format(&r->scratch, "%llu", (unsigned long long)body->bytes_min);
        char *proposed = arena_format(&r->scratch, "%llu", (unsigned long long)body->seen_bytes);
        ASSERT(min != NULL && proposed != NULL);
        code = s3_fail(&r->err, S3_ERROR_ENTITY_TOO_SMALL, NULL);
        s3_error_add(&r->err, "ProposedSize", slice_str(proposed));
        s3_error_add(&r->err, "MinSizeAllowed", slice_str(min));
    }
    return code;
}

static enum s3_error body_compare(struct request *r)
{
    struct upload_body *body = &r->body;
    enum s3_error code = body->is_chunked     ? auth_chunked_finish(&body->chunked, &r->err)
                         : body->form != NULL ? form_compare(r)
                                              : S3_ERROR_NONE;
    if (code == S3_ERROR_NONE && body->length_known && body->seen_bytes != body->length) {
        code = s3_fail(&r->err, S3_ERROR_INCOMPLETE_BODY, NULL);
    }
    if (code == S3_ERROR_NONE) {
        code = compare_sha(r);
    }
    if (code != S3_ERROR_NONE) {
        return code;
    }
    if (body->is_opaque) {
        request_opaque_etag(r, body->md5);
    } else if (body->feed != NULL) {
        hash_feed_final(body->feed, HASH_MD5, body->md5);
    } else {
        hash_stream_final(&body->md5_stream, body->md5);
    }
    code = compare_md5(r);
    if (code == S3_ERROR_NONE) {
        code = trailer_take(r);
    }
    code = code == S3_ERROR_NONE ? compare_checksum(r) : code;
    if (body->hides_md5 && !body->is_opaque) {
        request_opaque_etag(r, body->md5);
    }
    return code;
}

/* ---- the stream ---- */

static void body_finish(struct request *r)
{
    struct upload_body *body = &r->body;
    body->writer = NULL; /* the handler may end it */
    body->hashing = false; /* a writer that failed is not waited for */
    if (body->is_document) {
        body->document = enc_slice(&body->collected);
    }
    request_resume(r);
    body->next(r);
}

static enum s3_error payload_take(struct request *r, struct slice payload)
{
    struct upload_body *body = &r->body;
    if (body->form != NULL && payload.len > body->bytes_max - body->seen_bytes) {
        return too_large(r, body->seen_bytes + payload.len, body->bytes_max);
    }
    bool is_more = payload.len > body->length - body->seen_bytes;
    if (is_more && !body->length_known && !body->is_document && body->form == NULL) {
        return too_large(r, body->seen_bytes + payload.len, body->length);
    }
    if (is_more) {
        return s3_fail(&r->err, body->length_known ? S3_ERROR_INCOMPLETE_BODY : S3_ERROR_MAX_MESSAGE_LENGTH_EXCEEDED,
                       NULL);
    }
    body->seen_bytes += payload.len;
    request_meter_progress(r);
    if (body->feed == NULL && !body->is_opaque) {
        hash_stream_update(&body->md5_stream, payload);
    }
    if (sha_is_inline(r)) {
        digest_update(&body->sha_digest, payload.data, payload.len);
    }
    if (has_sum(body, body->kind)) {
        checksum_update(&body->sum, payload.data, payload.len);
    }
    if (has_sum(body, body->also_kind)) {
        checksum_update(&body->also_sum, payload.data, payload.len);
    }
    if (body->is_document) {
        if (!request_memory_hold(r, POOL_DOCUMENTS, body->collected.len + payload.len)) {
            return r->err.code;
        }
        enc_raw(&body->collected, payload.data, payload.len);
    } else {
        body->payload = payload;
    }
    return S3_ERROR_NONE;
}

/* Decodes the next stretch of the current piece; the result stands in body->payload. */
static enum s3_error input_decode(struct request *r)
{
    struct upload_body *body = &r->body;
    struct slice payload = body->input;
    enum s3_error code = S3_ERROR_NONE;
    if (body->is_chunked) {
        code = auth_chunked_push(&body->chunked, &body->input, &payload, &r->err);
    } else if (body->form != NULL) {
        code = s3_form_push(body->form, &body->input, &payload, &r->err);
    } else {
        body->input = SLICE_EMPTY;
    }
    return code == S3_ERROR_NONE && payload.len > 0 ? payload_take(r, payload) : code;
}

/* False: the writer is full and will call. */
static bool payload_push(struct request *r)
{
    struct upload_body *body = &r->body;
    if (body->payload.len > 0) {
        size_t taken = body->sink != NULL ? body->sink(r, body->payload) : object_writer_push(body->writer, body->payload);
        body->payload = slice_skip(body->payload, taken);
    }
    return body->payload.len == 0;
}

static void on_piece(void *data, struct http_request *http, const struct http_piece *piece);

static void piece_ask(struct request *r)
{
    if (r->parent != NULL) {
        subrequest_body_read(r, on_piece);
    } else {
        http_body_read(r->http, on_piece, r);
    }
}

/* Everything is here, and in the writer's hands. */
static void body_end(struct request *r)
{
    struct upload_body *body = &r->body;
    body->hashing = body->feed != NULL && !hash_feed_want(body->feed, hash_feed_added(body->feed));
    if (!body->hashing) {
        (void)body_compare(r); /* the verdict stands in r->err */
        body_finish(r);
    }
}

static void body_pump(struct request *r);

static void on_paid(void *data)
{
    body_pump(data);
}

/* False: nothing yet; the pump is run again. Documents have a deadline, and no rate. A subrequest's parent has paid. */
static bool input_take(struct request *r)
{
    struct upload_body *body = &r->body;
    size_t bytes = body->is_document || r->parent != NULL ? body->unpaid.len : request_rate_allow(r, body->unpaid.len, on_paid, r);
    body->input = slice_of(body->unpaid.data, bytes);
    body->unpaid = slice_skip(body->unpaid, bytes);
    return bytes > 0;
}

/* A writer that has failed discards its bytes, so that they can no longer be hashed. */
static bool receiver_is_over(const struct upload_body *body)
{
    return body->sink_is_over || (body->writer != NULL && object_writer_status(body->writer) != ERRC_OK);
}

static void body_pump(struct request *r)
{
    struct upload_body *body = &r->body;
    for (;;) {
        if (!payload_push(r)) {
            body->waiting = true;
            return;
        }
        if (receiver_is_over(body) || (body->input.len == 0 && body->unpaid.len == 0)) {
            break;
        }
        if (body->input.len == 0 && !input_take(r)) {
            return;
        }
        if (input_decode(r) != S3_ERROR_NONE) {
            body_finish(r); /* r->err says why */
            return;
        }
    }
    if (receiver_is_over(body)) {
        body_finish(r); /* no use in reading on: the handler asks the writer why */
        return;
    }
    if (!body->at_end) {
        piece_ask(r);
        return;
    }
    body_end(r);
}

static void on_hashed(void *data)
{
    struct request *r = data;
    struct upload_body *body = &r->body;
    if (body->writer != NULL) {
        object_writer_hashed(body->writer);
    }
    if (body->hashing) {
        body_pump(r); /* the writer may have failed meanwhile */
    }
}

/* Chunks that arrived before the connection failed may still be unverified. A wrong signature among them is the earlier error. */
static void read_error_set(struct request *r, enum errc cause)
{
    if (r->body.is_chunked && auth_chunked_finish(&r->body.chunked, &r->err) == S3_ERROR_SIGNATURE_DOES_NOT_MATCH) {
        return;
    }
    const enum s3_error code = cause == ERRC_TIMEOUT ? S3_ERROR_REQUEST_TIMEOUT : S3_ERROR_INCOMPLETE_BODY;
    (void)s3_fail(&r->err, code, NULL); /* returns the code that was given */
}

static void on_piece(void *data, struct http_request *http, const struct http_piece *piece)
{
    (void)http;
    struct request *r = data;
    struct upload_body *body = &r->body;
    if (piece->code != ERRC_OK) {
        read_error_set(r, piece->code);
        body_finish(r);
        return;
    }
    body->unpaid = piece->data;
    body->at_end = piece->is_end;
    r->read_ns = piece->is_end ? env_now_ns(request_config(r)->env) : 0;
    body_pump(r);
}

void upload_body_writer_ready(void *data)
{
    struct request *r = data;
    if (r->body.waiting) { /* on_ready also comes for a stream that failed while nothing waits */
        r->body.waiting = false;
        body_pump(r);
    }
}

static uint32_t document_ms(const struct upload_body *body)
{
    uint64_t declared = body->length_known ? body->length : 0;
    return DOCUMENT_MS + (uint32_t)(declared / DOCUMENT_BYTES_PER_S) * 1000; /* of 4 MiB at most */
}

void upload_body_run(struct request *r, struct object_writer *writer, void (*next)(struct request *r))
{
    struct upload_body *body = &r->body;
    ASSERT(body->is_document == (writer == NULL && body->sink == NULL));
    if (writer == NULL) { /* only a writer fills the feed */
        feed_close(body);
    }
    body->writer = writer;
    body->next = next;
    if (r->parent == NULL) {
        http_body_deadline(r->http, body->is_document ? document_ms(body) : 0);
    }
    body->is_chunked = auth_payload_is_chunked(r->auth.payload);
    body->hashes_sha = hash_is_claimed(r);
    hash_stream_init(&body->md5_stream, HASH_MD5);
    if (sha_is_inline(r)) {
        digest_init(&body->sha_digest, DIGEST_SHA256);
    }
    if (has_sum(body, body->kind)) {
        checksum_init(&body->sum, body->kind);
    }
    body->also_kind = body->also_kind == body->kind ? CHECKSUM_NONE : body->also_kind;
    if (has_sum(body, body->also_kind)) {
        checksum_init(&body->also_sum, body->also_kind);
    }
    if (body->is_chunked) {
        auth_chunked_init(&body->chunked, &r->auth);
        body->chunked.takes_small_chunks = request_config(r)->is_minio_exact;
    }
    if (body->feed != NULL && chunks_suit_feed(r)) {
        auth_chunked_defer(&body->chunked, hash_feed_chunks(body->feed));
    }
    request_hold(r);
    if (body->form != NULL) {
        body->unpaid = body->input; /* the piece that the file begins in */
        body->input = SLICE_EMPTY;
        body_pump(r);
    } else {
        piece_ask(r);
    }
}

void upload_body_done(struct upload_body *body)
{
    feed_close(body);
    digest_done(&body->sha_digest);
    checksum_done(&body->sum);
    checksum_done(&body->also_sum);
    if (body->is_chunked) {
        auth_chunked_done(&body->chunked);
    }
    enc_free(&body->collected);
}
