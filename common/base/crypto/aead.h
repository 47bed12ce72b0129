/*
 * aead - authenticated encryption of one message after the other under one key: AES-GCM or ChaCha20-Poly1305.
 *
 *   aead_begin -> aead_update ... -> aead_seal_end or aead_open_end
 *
 * intel-ipsec-mb does AES on processors with AVX2, where it is faster (docs/internals/decisions.md). OpenSSL does the rest.
 * Thread: an aead has one owner.  Memory: aead_free() wipes the key.
 */
#ifndef COMMON_BASE_CRYPTO_AEAD_H
#define COMMON_BASE_CRYPTO_AEAD_H

#include "common/base/error.h"
#include "common/base/slice.h"

#include <stdbool.h>
#include <stdint.h>

#define AEAD_KEY_BYTES_MAX 32
#define AEAD_NONCE_BYTES 12
#define AEAD_TAG_BYTES 16

enum aead_kind { AEAD_AES_128_GCM, AEAD_CHACHA20_POLY1305, AEAD_AES_256_GCM };
enum aead_way { AEAD_SEAL, AEAD_OPEN };

struct aead;

size_t aead_key_bytes(enum aead_kind kind);
enum aead_kind aead_fastest(void);  /* on this processor */
const char *aead_fastest_name(void); /* for people: cipher, and the instructions that do it */

struct aead *aead_new(enum aead_kind kind, enum aead_way way, const uint8_t *key);
void aead_free(struct aead *aead); /* NULL is fine */

/* No nonce twice under one key. `associated` is authenticated, and not part of the output. */
void aead_begin(struct aead *aead, const uint8_t nonce[AEAD_NONCE_BYTES], struct slice associated);
/* As many bytes to `target`, which may be where they are. What is opened must not be used before aead_open_end() has said true. */
void aead_update(struct aead *aead, struct slice bytes, uint8_t *target);
void aead_seal_end(struct aead *aead, uint8_t ret_tag[AEAD_TAG_BYTES]);
MUST_CHECK bool aead_open_end(struct aead *aead, const uint8_t tag[AEAD_TAG_BYTES]);

/* One message in AES-256-GCM. What does not open leaves zeros. */
void aead_seal_once(const uint8_t *key, const uint8_t nonce[AEAD_NONCE_BYTES], struct slice associated, struct slice text, uint8_t *target,
                    uint8_t ret_tag[AEAD_TAG_BYTES]);
MUST_CHECK bool aead_open_once(const uint8_t *key, const uint8_t nonce[AEAD_NONCE_BYTES], struct slice associated, struct slice sealed,
                               const uint8_t tag[AEAD_TAG_BYTES], uint8_t *target);

#endif
