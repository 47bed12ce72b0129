/* Fuzz target: MinIO's token for metrics. The input is tried as a token, and is also signed, so that its header and claims are parsed. */
#include "common/base/assert.h"
#include "common/base/base64.h"
#include "common/base/codec.h"
#include "common/base/digest.h"
#include "server/minio/minio_token.h"

#define ACCESS_KEY "admin"
#define SECRET_KEY "example-secret"
#define NOW_S      1800000000u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void part_append(struct enc *token, struct slice part)
{
    const size_t before = token->len;
    char *text = (char *)enc_reserve(token, base64_len(part.len) + 1);
    token->len = before + base64url_encode(part.data, part.len, text);
}

/* Takes `token`, which still lacks its signature. */
static void signed_check(struct enc *token)
{
    uint8_t signature[SHA512_BYTES];
    hmac_sha512(slice_str(SECRET_KEY), enc_slice(token), signature);
    enc_raw(token, ".", 1);
    part_append(token, slice_of(signature, sizeof(signature)));
    if (minio_token_valid(enc_slice(token), ACCESS_KEY, SECRET_KEY, NOW_S)) {
        ASSERT(minio_token_valid(enc_slice(token), ACCESS_KEY, SECRET_KEY, 0));
        ASSERT(!minio_token_valid(enc_slice(token), "other", SECRET_KEY, NOW_S));
        ASSERT(!minio_token_valid(enc_slice(token), ACCESS_KEY, "other", NOW_S));
        token->data[(signature[0] * 256u + signature[1]) % token->len] ^= (uint8_t)(1u << signature[2] % 8);
        ASSERT(!minio_token_valid(enc_slice(token), ACCESS_KEY, SECRET_KEY, NOW_S));
    }
    enc_free(token);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    const struct slice input = slice_of(data, len);
    ASSERT(!minio_token_valid(input, ACCESS_KEY, "a key that signs nothing", NOW_S));
    if (len == 0) {
        return 0;
    }
    struct enc token = ENC_INIT;
    const uint8_t *line_end = memchr(data, '\n', len); /* between the JSON of the header and that of the claims */
    if (line_end == NULL) {
        enc_raw(&token, data, len);
    } else {
        part_append(&token, slice_of(data, (size_t)(line_end - data)));
        enc_raw(&token, ".", 1);
        part_append(&token, slice_skip(input, (size_t)(line_end - data) + 1));
    }
    signed_check(&token);
    return 0;
}
