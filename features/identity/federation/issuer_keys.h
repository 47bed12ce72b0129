/*
 * issuer_keys - the key sets of issuers, as this process has them.
 *
 * A set is fetched when it is first needed, when it is older than `keys-seconds`, and when it does not fit a token; never more often than
 * each `refetch-seconds`, and by one call at a time. While the issuer is away, the last set serves for a day.
 * Thread: any that may wait. One for the process.
 */
#ifndef FEATURES_IDENTITY_FEDERATION_ISSUER_KEYS_H
#define FEATURES_IDENTITY_FEDERATION_ISSUER_KEYS_H

#include "features/identity/federation/jwt.h"
#include "features/identity/federation/provider.h"

/* INVALID: the issuer has not signed it. UNAVAILABLE: his keys cannot be had. LIMIT: too many wait for them. */
MUST_CHECK enum errc issuer_keys_verify(const struct provider *provider, const struct jwt *jwt, struct error *e);

#endif
