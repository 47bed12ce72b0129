#include "features/kms/kms_blob.h"

#include "common/base/digest.h"
#include "common/base/mem.h"

#define BLOB_VERSION 1

bool kms_blob_parse(struct slice bytes, struct kms_blob *ret)
{
    struct dec dec = dec_of(bytes);
    const uint8_t form = dec_u8(&dec);
    dec_copy(&dec, ret->key_id, sizeof(ret->key_id));
    ret->version = dec_uint32(&dec);
    ret->remote = dec_bytes(&dec);
    (void)dec_raw(&dec, KMS_SALT_BYTES);
    ret->box = dec_raw(&dec, dec_left(&dec));
    ret->head = slice_of(bytes.data, bytes.len - ret->box.len);
    return dec_done(&dec) && form == BLOB_VERSION && ret->version > 0 && ret->remote.len <= KMS_REMOTE_BYTES_MAX &&
           ret->box.len > SEALED_BOX_NONCE_BYTES + SEALED_BOX_TAG_BYTES;
}

static void box_key(const struct kms_blob_keys *keys, struct slice head, uint8_t ret_key[SEALED_BOX_KEY_BYTES])
{
    _Static_assert(sizeof(*keys) == KMS_MATERIAL_BYTES + KMS_REMOTE_KEY_BYTES, "one after the other");
    hmac_sha256(slice_of(keys, sizeof(*keys)), head, ret_key);
}

void kms_blob_seal(const struct kms_blob *blob, const struct kms_blob_keys *keys, const uint8_t random[KMS_BLOB_RANDOM_BYTES],
                   struct slice context, struct slice plain, struct enc *out)
{
    uint8_t key[SEALED_BOX_KEY_BYTES];
    const size_t begin = out->len;
    enc_u8(out, BLOB_VERSION);
    enc_raw(out, blob->key_id, sizeof(blob->key_id));
    enc_uint(out, blob->version);
    enc_bytes(out, blob->remote);
    enc_raw(out, random, KMS_SALT_BYTES);
    box_key(keys, slice_skip(enc_slice(out), begin), key);
    sealed_box_close(key, random + KMS_SALT_BYTES, context, plain, out);
    mem_wipe(key, sizeof(key));
}

bool kms_blob_open(const struct kms_blob *blob, const struct kms_blob_keys *keys, struct slice context, struct enc *out)
{
    uint8_t key[SEALED_BOX_KEY_BYTES];
    box_key(keys, blob->head, key);
    const enum errc rc = sealed_box_open(key, context, blob->box, out);
    mem_wipe(key, sizeof(key));
    return rc == ERRC_OK;
}
