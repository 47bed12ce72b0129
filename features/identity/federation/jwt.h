/*
 * jwt - a signed JSON Web Token: its parts, its signature, and whom and when it is for.
 *
 * Only signatures by public keys. The algorithm has to fit the kind of the key, and what the key says of itself; keys that a token brings
 * or points to are never looked at. Pure. Source: RFC 7515, 7517, 7518, 7519, 8037, 8725; OpenID Connect Core 3.1.3.7.
 */
#ifndef FEATURES_IDENTITY_FEDERATION_JWT_H
#define FEATURES_IDENTITY_FEDERATION_JWT_H

#include "common/base/codec.h"
#include "common/base/error.h"

#include <jansson.h>

#define JWT_BYTES_MAX         65536 /* AWS takes 20,000, which 500 groups exceed */
#define JWT_SUBJECT_BYTES_MAX 255
#define JWT_AHEAD_SECONDS 60 /* that an issuer's clock may be */
#define JWT_KEYS_MAX 100     /* of one set */

struct jwt_algorithm;

struct jwt {
    json_t *header, *claims;
    const struct jwt_algorithm *algorithm;
    const char *issuer, *subject; /* of the claims: nothing is proved of them before jwt_verify() */
    struct slice signed_part;     /* borrows the text */
    struct enc signature;
    bool azp_is_audience; /* set by the caller for --compat minio: the client may be named in azp alone */
};

/* INVALID. jwt_done() follows in any case. */
MUST_CHECK enum errc jwt_parse(struct slice text, struct jwt *ret, struct error *e);
void jwt_done(struct jwt *jwt);

/* keys: the list of a key set. INVALID: none of them has signed it. */
MUST_CHECK enum errc jwt_verify(const struct jwt *jwt, const json_t *keys, struct error *e);
/* The keys of a set that can check a signature; gives. NULL: it has none, or more than JWT_KEYS_MAX. */
json_t *jwt_keys_read(struct slice key_set);

/* *ret_audience: the one of `client_ids` that it is for. INVALID; TIMEOUT: it has expired. */
MUST_CHECK enum errc jwt_claims_check(const struct jwt *jwt, const json_t *client_ids, uint64_t wall_ms, const char **ret_audience,
                                      struct error *e);
/* By its name, or by a path through objects: realm_access.roles. NULL: none. */
const json_t *jwt_claim(const struct jwt *jwt, struct slice name);

#endif
