#include "common/base/crypto/sealed_box.h"

#include "common/base/crypto/aead.h"

void sealed_box_close(const uint8_t key[SEALED_BOX_KEY_BYTES], const uint8_t nonce[SEALED_BOX_NONCE_BYTES], struct slice name,
                      struct slice text, struct enc *out)
{
    enc_raw(out, nonce, SEALED_BOX_NONCE_BYTES);
    uint8_t *sealed = enc_reserve(out, text.len + SEALED_BOX_TAG_BYTES);
    aead_seal_once(key, nonce, name, text, sealed, sealed + text.len);
}

enum errc sealed_box_open(const uint8_t key[SEALED_BOX_KEY_BYTES], struct slice name, struct slice box, struct enc *ret_text)
{
    if (box.len <= SEALED_BOX_NONCE_BYTES + SEALED_BOX_TAG_BYTES) {
        return ERRC_CORRUPT;
    }
    const struct slice sealed = slice_of(box.data + SEALED_BOX_NONCE_BYTES, box.len - SEALED_BOX_NONCE_BYTES - SEALED_BOX_TAG_BYTES);
    if (aead_open_once(key, box.data, name, sealed, sealed.data + sealed.len, enc_reserve(ret_text, sealed.len))) {
        return ERRC_OK;
    }
    ret_text->len -= sealed.len;
    return ERRC_CORRUPT;
}
