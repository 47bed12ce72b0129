/* Fuzz target: encrypted bodies of MinIO's admin API. A body opens only as it was made, and a refused one leaves no text behind. */
#include "common/base/assert.h"
#include "common/base/digest.h"
#include "server/minio/minio_sealed.h"

#include <argon2.h>

#define SECRET_KEY   "example-secret"
#define HEADER_BYTES 41
#define PIECE_BYTES  (16384 + 16)

struct plan { /* the start of the input */
    uint16_t text_bytes, changed_at, cut_at;
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

/* A mock of Argon2, which would allow only 20 calls a second. tests/unit/server/minio_sealed_test.c uses the real one. */
int argon2id_ctx(argon2_context *context)
{
    ASSERT(context->outlen == SHA256_BYTES);
    hmac_sha256(slice_of(context->pwd, context->pwdlen), slice_of(context->salt, context->saltlen), context->out);
    return ARGON2_OK;
}

static void mock_random(struct env *env, void *target, size_t len)
{
    (void)env;
    memset(target, 7, len);
}

static void refusal_check(const char *secret, struct slice body)
{
    struct enc text = ENC_INIT;
    const size_t earlier_bytes = body.len % 2;
    enc_raw(&text, "x", earlier_bytes);
    const enum errc rc = minio_sealed_open(slice_str(secret), body, &text);
    ASSERT(rc == ERRC_CORRUPT && slice_equal(enc_slice(&text), slice_of("x", earlier_bytes)));
    enc_free(&text);
}

static void damage_check(struct enc *body, const struct plan *plan, struct slice appended)
{
    refusal_check(SECRET_KEY, slice_of(body->data, plan->cut_at % body->len));
    for (size_t end = HEADER_BYTES; end < body->len; end += PIECE_BYTES) {
        refusal_check(SECRET_KEY, slice_of(body->data, end));
    }
    body->data[plan->changed_at % body->len] ^= 1;
    refusal_check(SECRET_KEY, enc_slice(body));
    body->data[plan->changed_at % body->len] ^= 1;
    enc_raw(body, appended.data, appended.len);
    refusal_check(SECRET_KEY, enc_slice(body));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const struct env_vt mock_vt = { .random = mock_random };
    struct plan plan;
    refusal_check("a key that seals nothing", slice_of(data, len));
    if (len <= sizeof(plan)) {
        return 0;
    }
    memcpy(&plan, data, sizeof(plan));
    struct enc text = ENC_INIT, body = ENC_INIT, opened = ENC_INIT;
    memset(enc_reserve(&text, plan.text_bytes + len), 'a', plan.text_bytes + len);
    memcpy(text.data, data, len);
    text.len = plan.text_bytes;
    enum errc rc = minio_sealed_close(&(struct env){ .vt = &mock_vt }, slice_str(SECRET_KEY), enc_slice(&text), &body);
    ASSERT(rc == ERRC_OK);
    rc = minio_sealed_open(slice_str(SECRET_KEY), enc_slice(&body), &opened);
    ASSERT(rc == ERRC_OK && slice_equal(enc_slice(&opened), enc_slice(&text)));
    damage_check(&body, &plan, slice_skip(slice_of(data, len), sizeof(plan)));
    enc_free(&text);
    enc_free(&body);
    enc_free(&opened);
    return 0;
}
