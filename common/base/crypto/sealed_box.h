/*
 * sealed_box - AES-256-GCM: bytes that only holders of a key can read, and nobody can change unnoticed.
 *
 *   nonce (12) | ciphertext, as long as the text | tag (16)
 *
 * The name under which a box is kept is authenticated with it: a box does not open under another name. Nonces are random, so
 * that one key seals 2^32 boxes at most (NIST SP 800-38D, 8.3). Thread: any; nothing is shared.
 */
#ifndef COMMON_BASE_CRYPTO_SEALED_BOX_H
#define COMMON_BASE_CRYPTO_SEALED_BOX_H

#include "common/base/codec.h"
#include "common/base/error.h"

#define SEALED_BOX_KEY_BYTES 32
#define SEALED_BOX_NONCE_BYTES 12
#define SEALED_BOX_TAG_BYTES 16

/* Appends the box to `out`. text: at least one byte, else it does not open. nonce: fresh random bytes, never used before with
 * this key. */
void sealed_box_close(const uint8_t key[SEALED_BOX_KEY_BYTES], const uint8_t nonce[SEALED_BOX_NONCE_BYTES], struct slice name,
                      struct slice text, struct enc *out);
/* Appends the text to `ret_text`, whose owner wipes it. CORRUPT: another key or name, or a changed byte; then nothing is there. */
MUST_CHECK enum errc sealed_box_open(const uint8_t key[SEALED_BOX_KEY_BYTES], struct slice name, struct slice box,
                                     struct enc *ret_text);

#endif
