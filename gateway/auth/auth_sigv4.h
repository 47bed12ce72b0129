/*
 * auth_sigv4 - signing keys, their cache, and signatures.
 *
 * Thread: a cache belongs to one executor.  Memory: keys are wiped when they leave the cache.
 */
#ifndef GATEWAY_AUTH_SIGV4_H
#define GATEWAY_AUTH_SIGV4_H

#include "common/base/digest.h"
#include "common/base/slice.h"
#include "gateway/auth/auth_request.h"

#include <stdbool.h>
#include <stdint.h>

#define AUTH_CACHE_SLOTS 256

/* day: yyyymmdd. HMAC chain of S3-SURFACE 2.2. */
void auth_signing_key(struct slice secret, struct slice day, struct slice region, struct slice service,
                      uint8_t ret_key[SHA256_BYTES]);

/* Lower-case hex of HMAC(key, text) and a terminator. */
void auth_signature(const uint8_t key[SHA256_BYTES], struct slice text,
                    char ret_hex[AUTH_SIGNATURE_BYTES + 1]);

/* In constant time; claimed must be 64 bytes long. */
bool auth_signature_equal(struct slice claimed, const char computed[AUTH_SIGNATURE_BYTES + 1]);
/* The same for a signature of any length that everybody may know. */
bool auth_text_equal(struct slice claimed, struct slice computed);

struct auth_key_cache *auth_key_cache_create(void);
void auth_key_cache_destroy(struct auth_key_cache *cache); /* NULL is fine */
/* As auth_signing_key(); a changed secret, day or region misses. cache may be NULL. */
void auth_key_cache_get(struct auth_key_cache *cache, struct slice access_key, struct slice secret,
                        struct slice day, struct slice region, struct slice service,
                        uint8_t ret_key[SHA256_BYTES]);

/* Who says that he signs. */
struct auth_signatory {
    struct slice access_key;
    bool has_token;
    struct slice token;
};

/* His secret and whose it is. If he is nobody, *ret_identity has a secret that no one signs with, no principal, and a refusal: the
 * caller does the same work before it refuses. The caller wipes the secret and releases the principal. */
void auth_identity_find(const struct auth_config *config, const struct auth_signatory *who, struct auth_identity *ret_identity);
/* The same, with the key of that day in place of the secret, which is wiped. */
void auth_key_find(const struct auth_config *config, const struct auth_signatory *who, struct slice day, struct slice region,
                   uint8_t ret_key[SHA256_BYTES], struct auth_identity *ret_identity);
/* Sets the error of one who is nobody. */
enum s3_error auth_identity_refuse(const struct auth_identity *identity, struct slice access_key, struct s3_error_info *err);
/* Refuses a key that is nobody's; a temporary one is not judged without its token. */
MUST_CHECK enum s3_error auth_key_check(const struct auth_config *config, struct slice access_key, struct s3_error_info *err);

#endif
