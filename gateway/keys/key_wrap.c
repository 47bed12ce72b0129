#include "gateway/keys/key_wrap.h"

#include "common/base/digest.h"
#include "common/base/mem.h"
#include "gateway/keys/key_service.h"

#define WRAP_VERSION 1
#define SEALED_BYTES (sizeof(struct object_key) + AEAD_TAG_BYTES)

/* Each wrap has a key of its own, made of the secret and all that stands before the sealed bytes: no count of objects wears a secret out.
 */
static const uint8_t nonce[AEAD_NONCE_BYTES];

bool key_wrap_parse(struct slice bytes, struct key_wrap *ret)
{
    struct dec dec = dec_of(bytes);
    const uint8_t version = dec_u8(&dec), mode = dec_u8(&dec);
    *ret = (struct key_wrap){ .mode = SSE_NONE };
    if (version != WRAP_VERSION || mode < SSE_S3 || mode > SSE_CUSTOMER) {
        return false;
    }
    *ret = (struct key_wrap){ .mode = (enum sse_mode)mode, .bytes = bytes };
    ret->cluster_blob = sse_has_cluster_key(ret->mode) ? dec_bytes(&dec) : SLICE_EMPTY;
    if (sse_has_kms(ret->mode)) {
        ret->bucket_key = dec_u8(&dec) != 0;
        ret->arn = dec_bytes(&dec);
        ret->context = dec_bytes(&dec);
        ret->blob = dec_bytes(&dec);
    }
    return dec_left(&dec) == KEY_WRAP_SALT_BYTES + SEALED_BYTES && ret->arn.len <= KEY_ARN_BYTES_MAX &&
           ret->context.len <= KEY_CONTEXT_BYTES_MAX && ret->blob.len <= KEY_BLOB_BYTES_MAX;
}

bool key_wrap_find(struct slice user_metadata, struct key_wrap *ret)
{
    struct meta_envelope envelope;
    *ret = (struct key_wrap){ .mode = SSE_NONE };
    return !meta_is_envelope(user_metadata) || (meta_envelope_split(user_metadata, &envelope) && key_wrap_parse(envelope.wrap, ret));
}

void key_wrap_close(const struct key_wrap *wrap, struct slice secret, const uint8_t salt[KEY_WRAP_SALT_BYTES], const struct object_key *key,
                    struct enc *out)
{
    uint8_t own[SHA256_BYTES];
    const size_t first = out->len;
    enc_u8(out, WRAP_VERSION);
    enc_u8(out, (uint8_t)wrap->mode);
    if (sse_has_cluster_key(wrap->mode)) {
        enc_bytes(out, wrap->cluster_blob);
    }
    if (sse_has_kms(wrap->mode)) {
        enc_u8(out, wrap->bucket_key);
        enc_bytes(out, wrap->arn);
        enc_bytes(out, wrap->context);
        enc_bytes(out, wrap->blob);
    }
    enc_raw(out, salt, KEY_WRAP_SALT_BYTES);
    hmac_sha256(secret, slice_skip(enc_slice(out), first), own);
    uint8_t *sealed = enc_reserve(out, SEALED_BYTES);
    aead_seal_once(own, nonce, SLICE_EMPTY, slice_of(key, sizeof(*key)), sealed, sealed + sizeof(*key));
    mem_wipe(own, sizeof(own));
}

bool key_wrap_open(const struct key_wrap *wrap, struct slice secret, struct object_key *ret_key)
{
    uint8_t own[SHA256_BYTES];
    const struct slice head = slice_of(wrap->bytes.data, wrap->bytes.len - SEALED_BYTES);
    const struct slice sealed = slice_of(head.data + head.len, sizeof(*ret_key));
    hmac_sha256(secret, head, own);
    const bool holds = aead_open_once(own, nonce, SLICE_EMPTY, sealed, sealed.data + sealed.len, (uint8_t *)ret_key);
    mem_wipe(own, sizeof(own));
    return holds;
}
