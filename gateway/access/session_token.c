#include "gateway/access/session_token.h"

#include "common/base/base64.h"
#include "common/base/digest.h"
#include "common/base/mem.h"
#include "gateway/access/identity_record.h"

#define TOKEN_VERSION 1
#define NUMBERS_BYTES_MAX 256 /* and the lengths of the texts */
#define BOX_NAME "session"

#define TEXTS(X)                                                                                                            \
    X(access_key) X(secret_key) X(account) X(source) X(source_id) X(parent_key) X(provider) X(provider_id) X(name) X(subject) \
    X(granted) X(policy) X(policy_names) X(tags) X(transitive) X(source_identity) X(claims)

static void own_key(const uint8_t key[SEALED_BOX_KEY_BYTES], struct slice access_key, uint8_t ret_key[SEALED_BOX_KEY_BYTES])
{
    hmac_sha256(slice_of(key, SEALED_BOX_KEY_BYTES), access_key, ret_key);
}

static void session_encode(const struct session_token *in, struct enc *text)
{
    size_t bytes = NUMBERS_BYTES_MAX;
#define X(member) bytes += in->member.len;
    TEXTS(X)
#undef X
    (void)enc_reserve(text, bytes); /* no copy of the secret is left behind by a block that grew */
    enc_reset(text);
    enc_u8(text, TOKEN_VERSION);
    enc_u8(text, (uint8_t)in->kind);
    enc_uint(text, in->issued_ms);
    enc_uint(text, in->expires_ms);
    enc_uint(text, in->revision);
#define X(member) enc_bytes(text, in->member);
    TEXTS(X)
#undef X
}

enum errc session_token_seal(const struct session_token *session, const uint8_t key[SEALED_BOX_KEY_BYTES],
                             const uint8_t nonce[SEALED_BOX_NONCE_BYTES], struct enc *out)
{
    uint8_t box_key[SEALED_BOX_KEY_BYTES];
    struct enc text = ENC_INIT, box = ENC_INIT;
    session_encode(session, &text);
    own_key(key, session->access_key, box_key);
    sealed_box_close(box_key, nonce, slice_str(BOX_NAME), enc_slice(&text), &box);
    mem_wipe(box_key, sizeof(box_key));
    mem_wipe(text.data, text.len);
    enc_free(&text);
    const size_t at = out->len;
    const size_t len = base64url_encode(box.data, box.len, (char *)enc_reserve(out, base64_len(box.len) + 1));
    out->len = at + len;
    enc_free(&box);
    return len <= SESSION_TOKEN_BYTES_MAX ? ERRC_OK : ERRC_LIMIT;
}

static enum errc session_decode(struct slice text, struct session_token *ret)
{
    struct dec dec = dec_of(text);
    if (dec_u8(&dec) != TOKEN_VERSION) {
        return ERRC_FORMAT;
    }
    const uint8_t kind = dec_u8(&dec);
    ret->kind = (enum session_kind)kind;
    ret->issued_ms = dec_uint(&dec);
    ret->expires_ms = dec_uint(&dec);
    ret->revision = dec_uint(&dec);
#define X(member) ret->member = dec_bytes(&dec);
    TEXTS(X)
#undef X
    const bool fits = kind >= SESSION_USER && kind < SESSION_KIND_END && ret->account.len == ACCOUNT_NUMBER_BYTES &&
                      ret->secret_key.len > 0 && ret->secret_key.len <= IDENTITY_SECRET_KEY_BYTES_MAX;
    return dec_done(&dec) && fits ? ERRC_OK : ERRC_CORRUPT;
}

enum errc session_token_open(struct slice access_key, struct slice token, const uint8_t key[SEALED_BOX_KEY_BYTES], struct enc *ret_text,
                             struct session_token *ret)
{
    uint8_t box[SESSION_TOKEN_BYTES_MAX], box_key[SEALED_BOX_KEY_BYTES];
    size_t len = 0;
    if (token.len > SESSION_TOKEN_BYTES_MAX || !base64url_decode((const char *)token.data, token.len, box, &len)) {
        return ERRC_CORRUPT;
    }
    own_key(key, access_key, box_key);
    enum errc rc = sealed_box_open(box_key, slice_str(BOX_NAME), slice_of(box, len), ret_text);
    mem_wipe(box_key, sizeof(box_key));
    rc = rc == ERRC_OK ? session_decode(enc_slice(ret_text), ret) : rc;
    return rc == ERRC_OK && !slice_equal(ret->access_key, access_key) ? ERRC_CORRUPT : rc;
}
