/*
 * Goal: hashing signed chunks in lanes changes no verdict, and keeps the lanes full.
 * Method: seeded streams, whole, damaged or cut, go through the decoder with and without a chunk_hasher.
 */
#include "common/base/assert.h"
#include "common/base/crypto/chunk_hasher.h"
#include "common/base/hex.h"
#include "gateway/auth/auth_chunked.h"
#include "gateway/auth/auth_sigv4.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define SEEDS           40
#define CHUNKS_MAX      40
#define CHUNK_BYTES_MAX 12000
#define LINE_BYTES_MAX  512

struct stream {
    struct auth_result auth;
    struct buffer *wire;
    char signature[AUTH_SIGNATURE_BYTES + 1];
};

static unsigned seed;

static size_t below(size_t limit)
{
    ASSERT(limit > 0);
    return (size_t)rand_r(&seed) % limit;
}

static void wire_add(struct stream *stream, struct slice bytes)
{
    memcpy(stream->wire->data + stream->wire->len, bytes.data, bytes.len);
    stream->wire->len += bytes.len;
}

static void sha256_hex(const uint8_t *data, size_t len, char *ret_text)
{
    uint8_t hash[SHA256_BYTES];
    sha256_once(data, len, hash);
    hex_encode(hash, sizeof(hash), ret_text);
}

static void chunk_add(struct stream *stream, size_t len)
{
    uint8_t data[CHUNK_BYTES_MAX] = { 0 };
    char line[LINE_BYTES_MAX], empty_hash[2 * SHA256_BYTES + 1], data_hash[2 * SHA256_BYTES + 1];
    for (size_t i = 0; i < len; i++) {
        data[i] = (uint8_t)below(256);
    }
    sha256_hex(data, 0, empty_hash);
    sha256_hex(data, len, data_hash);
    (void)snprintf(line, sizeof(line), "AWS4-HMAC-SHA256-PAYLOAD\ndate\nscope\n%s\n%s\n%s", stream->signature, empty_hash, data_hash);
    auth_signature(stream->auth.signing_key, slice_str(line), stream->signature);
    (void)snprintf(line, sizeof(line), "%zx;chunk-signature=%s\r\n", len, stream->signature);
    wire_add(stream, slice_str(line));
    wire_add(stream, slice_of(data, len));
    wire_add(stream, slice_str("\r\n"));
    stream->auth.decoded_bytes += len;
}

static struct stream stream_make(size_t chunk_count)
{
    struct stream stream = {
        .auth = { .payload = AUTH_PAYLOAD_CHUNKS_SIGNED, .date = "date", .scope = "scope" },
        .wire = buffer_new(chunk_count * (CHUNK_BYTES_MAX + LINE_BYTES_MAX)),
    };
    for (size_t i = 1; i < chunk_count; i++) {
        chunk_add(&stream, AUTH_CHUNK_BYTES_MIN + below(CHUNK_BYTES_MAX - AUTH_CHUNK_BYTES_MIN));
    }
    chunk_add(&stream, 1 + below(CHUNK_BYTES_MAX));
    chunk_add(&stream, 0);
    return stream;
}

/* Like a writer, this sometimes continues in another buffer, and sometimes needs its buffers back. */
static void payload_store(struct chunk_hasher *hasher, struct buffer *wire, struct slice payload)
{
    if (below(2) == 0) {
        chunk_hasher_add(hasher, wire, payload);
        return;
    }
    struct buffer *copy = buffer_new(payload.len);
    memcpy(copy->data, payload.data, payload.len);
    chunk_hasher_add(hasher, copy, slice_of(copy->data, payload.len));
    buffer_unref(copy);
    if (below(50) == 0) {
        chunk_hasher_flush(hasher);
    }
}

static enum s3_error decode(const struct stream *stream, struct chunk_hasher *hasher)
{
    struct auth_chunked decoder;
    struct s3_error_info err = { .code = S3_ERROR_NONE };
    auth_chunked_init(&decoder, &stream->auth);
    if (hasher != NULL) {
        auth_chunked_defer(&decoder, hasher);
    }
    const size_t piece_bytes_max = (size_t)1000 << below(7);
    enum s3_error code = S3_ERROR_NONE;
    for (struct slice rest = buffer_slice(stream->wire); rest.len > 0 && code == S3_ERROR_NONE;) {
        const size_t offered = 1 + below(rest.len < piece_bytes_max ? rest.len : piece_bytes_max);
        struct slice piece = slice_of(rest.data, offered), payload;
        code = auth_chunked_push(&decoder, &piece, &payload, &err);
        rest = slice_skip(rest, offered - piece.len);
        if (hasher != NULL && payload.len > 0) {
            payload_store(hasher, stream->wire, payload);
        }
    }
    if (code == S3_ERROR_NONE) {
        code = auth_chunked_finish(&decoder, &err);
    }
    assert_int_equal(err.code, code);
    auth_chunked_done(&decoder);
    return code;
}

static enum s3_error verdict_of(const struct stream *stream)
{
    struct chunk_hasher *hasher = chunk_hasher_new();
    const enum s3_error code = decode(stream, hasher);
    chunk_hasher_free(hasher);
    assert_int_equal(code, decode(stream, NULL));
    return code;
}

static void deferring_changes_no_verdict(void **state)
{
    (void)state;
    for (unsigned i = 0; i < SEEDS; i++) {
        seed = i;
        struct stream stream = stream_make(1 + i % CHUNKS_MAX);
        struct buffer *wire = stream.wire;
        assert_int_equal(verdict_of(&stream), S3_ERROR_NONE);
        wire->data[below(wire->len)] ^= 1;
        assert_int_not_equal(verdict_of(&stream), S3_ERROR_NONE);
        const size_t cut = below(wire->len - 2);
        memset(wire->data + cut, 'x', wire->len - cut); /* breaks the framing as well */
        assert_int_not_equal(verdict_of(&stream), S3_ERROR_NONE);
        wire->len = cut;
        assert_int_not_equal(verdict_of(&stream), S3_ERROR_NONE);
        buffer_unref(wire);
        assert_int_equal(buffer_live_bytes(), 0);
    }
    buffer_trim();
}

static void chunks_are_hashed_when_all_lanes_are_full(void **state)
{
    (void)state;
    struct chunk_hasher *hasher = chunk_hasher_new();
    struct buffer *buffer = buffer_new(AUTH_CHUNK_BYTES_MIN);
    buffer->len = AUTH_CHUNK_BYTES_MIN;
    memset(buffer->data, 'a', buffer->len);
    for (size_t i = 0; i < HASH_LANES_MAX; i++) {
        assert_int_equal(chunk_hasher_hashed_bytes(hasher), 0);
        chunk_hasher_begin(hasher, buffer->len);
        chunk_hasher_add(hasher, buffer, buffer_slice(buffer));
    }
    assert_int_equal(chunk_hasher_hashed_bytes(hasher), HASH_LANES_MAX * buffer->len);
    buffer_unref(buffer);
    assert_int_equal(buffer_live_bytes(), 0);
    chunk_hasher_free(hasher);
    buffer_trim();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(deferring_changes_no_verdict),
        cmocka_unit_test(chunks_are_hashed_when_all_lanes_are_full),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
