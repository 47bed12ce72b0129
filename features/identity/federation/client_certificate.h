/*
 * client_certificate - whose certificate a client has shown, if an authority of a provider has signed it. Lists of revoked ones are not
 * looked at. Pure.
 */
#ifndef FEATURES_IDENTITY_FEDERATION_CLIENT_CERTIFICATE_H
#define FEATURES_IDENTITY_FEDERATION_CLIENT_CERTIFICATE_H

#include "common/base/error.h"
#include "common/base/slice.h"

#define CLIENT_NAME_BYTES 256

struct client_certificate {
    char name[CLIENT_NAME_BYTES]; /* its one CN */
    uint64_t expires_ms;
};

/* chain: DER, one after the other, the client's own first. authorities: PEM. DENIED. */
MUST_CHECK enum errc client_certificate_check(struct slice chain, const char *authorities, uint64_t wall_ms, struct client_certificate *ret,
                                              struct error *e);
/* ret_count may be NULL. INVALID: there is no certificate in it, or there is a private key. */
MUST_CHECK enum errc client_certificate_authorities(const char *authorities, unsigned *ret_count, struct error *e);

#endif
