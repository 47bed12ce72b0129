#include "gateway/access/session_token.h"

#include "common/base/base64.h"
#include "common/base/digest.h"
#include "common/base/mem.h"
#include "gateway/access/identity_record.h"

#define TOKEN_VERSION 1
#define TOKEN_VERSION_CONSOLE 2
#define TOKEN_VERSION_LINK    3
#define NUMBERS_BYTES_MAX 256 /* and the lengths of the texts */
#define BOX_NAME "session"

#define TEXTS(X)                                                                                                            \
    X(access_key) X(secret_key) X(account) X(source) X(source_id) X(parent_key) X(provider) X(provider_id) X(name) X(subject) \
    X(granted) X(policy) X(policy_names) X(tags) X(transitive) X(source_identity) X(claims)

static void own_key(const uint8_t key[SEALED_BOX_KEY_BYTES], struct slice access_key, uint8_t ret_key[SEALED_BOX_KEY_BYTES])
{
    hmac_sha256(slice_of(key, SEALED_BOX_KEY_BYTES), access_key, ret_key);
}

void session_owner_hash(const struct session_token *session, uint8_t ret_hash[SHA256_BYTES])
{
    struct enc owner = ENC_INIT;
    enc_bytes(&owner, session->source_id);
    enc_bytes(&owner, session->provider_id);
    enc_bytes(&owner, session->subject);
    sha256_once(owner.data, owner.len, ret_hash);
    enc_free(&owner);
}

static uint8_t version_of(const struct session_token *session)
{
    if (session->use == SESSION_FOR_STS) {
        return TOKEN_VERSION;
    }
    return session->bucket_id != 0 ? TOKEN_VERSION_LINK : TOKEN_VERSION_CONSOLE;
}

void session_token_encode(const struct session_token *in, struct enc *text)
{
    size_t bytes = NUMBERS_BYTES_MAX + in->sign_in.len + in->parent_hash.len;
#define X(member) bytes += in->member.len;
    TEXTS(X)
#undef X
    (void)enc_reserve(text, bytes); /* no copy of the secret is left behind by a block that grew */
    enc_reset(text);
    enc_u8(text, version_of(in));
    enc_u8(text, (uint8_t)in->kind);
    enc_uint(text, in->issued_ms);
    enc_uint(text, in->expires_ms);
    enc_uint(text, in->revision);
#define X(member) enc_bytes(text, in->member);
    TEXTS(X)
#undef X
    if (in->use != SESSION_FOR_STS) {
        enc_u8(text, (uint8_t)in->use);
        enc_bytes(text, in->sign_in);
        enc_uint(text, in->ends_ms);
        enc_bytes(text, in->parent_hash);
    }
    if (version_of(in) == TOKEN_VERSION_LINK) {
        enc_uint(text, in->bucket_id);
    }
}

enum errc session_token_seal(const struct session_token *session, const uint8_t key[SEALED_BOX_KEY_BYTES],
                             const uint8_t nonce[SEALED_BOX_NONCE_BYTES], struct enc *out)
{
    uint8_t box_key[SEALED_BOX_KEY_BYTES];
    struct enc text = ENC_INIT, box = ENC_INIT;
    session_token_encode(session, &text);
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

static void console_fields_decode(struct dec *dec, struct session_token *ret)
{
    const uint8_t use = dec_u8(dec);
    dec->failed = dec->failed || use == SESSION_FOR_STS || use >= SESSION_USE_END;
    ret->use = (enum session_use)use;
    ret->sign_in = dec_bytes(dec);
    ret->ends_ms = dec_uint(dec);
    ret->parent_hash = dec_bytes(dec);
}

enum errc session_token_decode(struct slice text, struct session_token *ret)
{
    struct dec dec = dec_of(text);
    const uint8_t version = dec_u8(&dec);
    if (version < TOKEN_VERSION || version > TOKEN_VERSION_LINK) {
        return ERRC_FORMAT;
    }
    const uint8_t kind = dec_u8(&dec);
    *ret = (struct session_token){ .kind = (enum session_kind)kind };
    ret->issued_ms = dec_uint(&dec);
    ret->expires_ms = dec_uint(&dec);
    ret->revision = dec_uint(&dec);
#define X(member) ret->member = dec_bytes(&dec);
    TEXTS(X)
#undef X
    if (version >= TOKEN_VERSION_CONSOLE) {
        console_fields_decode(&dec, ret);
    }
    if (version == TOKEN_VERSION_LINK) {
        ret->bucket_id = dec_uint(&dec);
    }
    const bool fits = kind >= SESSION_USER && kind < SESSION_KIND_END && ret->account.len == ACCOUNT_NUMBER_BYTES &&
                      (ret->secret_key.len == 0) == (ret->use == SESSION_FOR_OWN_KEYS) &&
                      ret->secret_key.len <= IDENTITY_SECRET_KEY_BYTES_MAX;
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
    rc = rc == ERRC_OK ? session_token_decode(enc_slice(ret_text), ret) : rc;
    return rc == ERRC_OK && !slice_equal(ret->access_key, access_key) ? ERRC_CORRUPT : rc;
}
