#include "server/minio/minio_sealed.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

#include <argon2.h>
#include <openssl/evp.h>

#define SALT_BYTES 32
#define NONCE_BYTES 8        /* of the body; the cipher's is four longer */
#define HEAD_BYTES (SALT_BYTES + 1 + NONCE_BYTES)
#define KEY_BYTES 32
#define TAG_BYTES 16
#define PIECE_BYTES 16384
#define KEY_PASSES 1
#define KEY_KIBIBYTES 65536
#define KEY_LANES 4

enum { CIPHER_AES_GCM, CIPHER_CHACHA20_POLY1305 }; /* as the body numbers them; a third one is of FIPS builds */

struct stream {
    const EVP_CIPHER *cipher;
    uint8_t key[KEY_BYTES];
    uint8_t nonce[NONCE_BYTES + 4];
    uint8_t beside[1 + TAG_BYTES]; /* authenticated with each piece: is it the last, and the tag of nothing as number 0 */
};

static void nonce_number(struct stream *stream, uint32_t number)
{
    for (unsigned i = 0; i < 4; i++) {
        stream->nonce[NONCE_BYTES + i] = (uint8_t)(number >> 8 * i);
    }
}

static EVP_CIPHER_CTX *context_begin(const struct stream *stream, struct slice beside, int encrypt)
{
    EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
    int len = 0;
    ASSERT(context != NULL);
    int ok = EVP_CipherInit_ex(context, stream->cipher, NULL, stream->key, stream->nonce, encrypt); /* nonces of 12 bytes are the default */
    ASSERT(ok == 1);
    if (beside.len > 0) {
        ok = EVP_CipherUpdate(context, NULL, &len, beside.data, (int)beside.len);
        ASSERT(ok == 1);
    }
    return context;
}

/* out: text.len + TAG_BYTES. */
static void piece_seal(const struct stream *stream, struct slice beside, struct slice text, uint8_t *out)
{
    EVP_CIPHER_CTX *context = context_begin(stream, beside, 1);
    int len = 0;
    int ok = text.len == 0 || EVP_CipherUpdate(context, out, &len, text.data, (int)text.len) == 1;
    ok = ok && EVP_CipherFinal_ex(context, out + len, &len) == 1 &&
         EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, TAG_BYTES, out + text.len) == 1;
    ASSERT(ok);
    EVP_CIPHER_CTX_free(context);
}

/* out: piece.len - TAG_BYTES. */
static bool piece_open(const struct stream *stream, struct slice piece, uint8_t *out)
{
    size_t text_len = piece.len - TAG_BYTES;
    uint8_t tag[TAG_BYTES];
    int len = 0;
    EVP_CIPHER_CTX *context = context_begin(stream, slice_of(stream->beside, sizeof(stream->beside)), 0);
    int ok = text_len == 0 || EVP_CipherUpdate(context, out, &len, piece.data, (int)text_len) == 1;
    memcpy(tag, piece.data + text_len, sizeof(tag)); /* the call wants bytes that it might write */
    ok = ok && EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, sizeof(tag), tag) == 1 &&
         EVP_CipherFinal_ex(context, tag, &len) == 1; /* writes nothing; `out` is NULL for an empty text */
    EVP_CIPHER_CTX_free(context);
    return ok;
}

/* The lanes take turns on this thread, because the library's own threads might not start. */
static bool key_derive(struct stream *stream, struct slice secret, const uint8_t *salt)
{
    argon2_context context = { .out = stream->key,
                               .outlen = KEY_BYTES,
                               .pwd = (uint8_t *)(uintptr_t)secret.data,
                               .pwdlen = (uint32_t)secret.len,
                               .salt = (uint8_t *)(uintptr_t)salt,
                               .saltlen = SALT_BYTES,
                               .t_cost = KEY_PASSES,
                               .m_cost = KEY_KIBIBYTES,
                               .lanes = KEY_LANES,
                               .threads = 1,
                               .version = ARGON2_VERSION_13 };
    return argon2id_ctx(&context) == ARGON2_OK;
}

/* head: HEAD_BYTES of a body. False: a cipher that we do not have, or no memory for the key. */
static bool stream_begin(struct stream *stream, struct slice secret, const uint8_t *head)
{
    uint8_t kind = head[SALT_BYTES];
    if (kind > CIPHER_CHACHA20_POLY1305 || !key_derive(stream, secret, head)) {
        return false;
    }
    stream->cipher = kind == CIPHER_AES_GCM ? EVP_aes_256_gcm() : EVP_chacha20_poly1305();
    memcpy(stream->nonce, head + SALT_BYTES + 1, NONCE_BYTES);
    nonce_number(stream, 0);
    piece_seal(stream, SLICE_EMPTY, SLICE_EMPTY, stream->beside + 1);
    return true;
}

static void piece_next(struct stream *stream, uint32_t number, bool is_last)
{
    nonce_number(stream, number);
    stream->beside[0] = is_last ? 0x80 : 0;
}

enum errc minio_sealed_open(struct slice secret, struct slice body, struct enc *ret_text)
{
    struct stream stream;
    size_t before = ret_text->len;
    if (body.len < HEAD_BYTES + TAG_BYTES || !stream_begin(&stream, secret, body.data)) {
        return ERRC_CORRUPT;
    }
    struct slice left = slice_skip(body, HEAD_BYTES);
    bool ok = true;
    for (uint32_t number = 1; ok && left.len > 0; number++) {
        size_t len = left.len < PIECE_BYTES + TAG_BYTES ? left.len : PIECE_BYTES + TAG_BYTES;
        piece_next(&stream, number, len == left.len);
        ok = len >= TAG_BYTES && piece_open(&stream, slice_of(left.data, len), enc_reserve(ret_text, len - TAG_BYTES));
        left = slice_skip(left, len);
    }
    mem_wipe(&stream, sizeof(stream));
    if (!ok && ret_text->len > before) {
        mem_wipe(ret_text->data + before, ret_text->len - before);
        ret_text->len = before;
    }
    return ok ? ERRC_OK : ERRC_CORRUPT;
}

enum errc minio_sealed_close(struct env *env, struct slice secret, struct slice text, struct enc *out)
{
    struct stream stream;
    uint8_t head[HEAD_BYTES];
    env_random(env, head, sizeof(head));
    head[SALT_BYTES] = CIPHER_AES_GCM;
    if (!stream_begin(&stream, secret, head)) {
        return ERRC_LIMIT;
    }
    enc_raw(out, head, sizeof(head));
    uint32_t number = 1;
    do {
        size_t len = text.len < PIECE_BYTES ? text.len : PIECE_BYTES;
        piece_next(&stream, number++, len == text.len);
        piece_seal(&stream, slice_of(stream.beside, sizeof(stream.beside)), slice_of(text.data, len), enc_reserve(out, len + TAG_BYTES));
        text = slice_skip(text, len);
    } while (text.len > 0);
    mem_wipe(&stream, sizeof(stream));
    return ERRC_OK;
}
