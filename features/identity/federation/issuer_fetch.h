/*
 * issuer_fetch - asks an OpenID Connect issuer for his keys: discovery, then the key set, within his `timeout` for both.
 *
 * A provider that is not of root's account is reached by https and at public addresses only; that is decided on each address that is
 * connected to. Thread: one that may wait. Source: OpenID Connect Discovery 4.
 */
#ifndef FEATURES_IDENTITY_FEDERATION_ISSUER_FETCH_H
#define FEATURES_IDENTITY_FEDERATION_ISSUER_FETCH_H

#include "features/identity/federation/provider.h"

#define ISSUER_ANSWER_BYTES_MAX (256u << 10)

/* *ret_keys: as of jwt_keys_read(). UNAVAILABLE. */
MUST_CHECK enum errc issuer_fetch(const struct provider *provider, json_t **ret_keys, struct error *e);

/* The authorization code flow with PKCE (RFC 7636), for a provider that has a provider_console_client(). */
struct issuer_sign_in {
    const char *redirect_uri;
    const char *state, *challenge; /* to begin; the challenge is the nonce too */
    const char *code, *verifier;   /* to finish */
};

/* Where to send the browser. UNAVAILABLE. */
MUST_CHECK enum errc issuer_sign_in_url(const struct provider *provider, const struct issuer_sign_in *sign_in, struct enc *ret_url,
                                        struct error *e);
/* Gives an ID token that has not been verified. DENIED, with a text for the user; UNAVAILABLE. */
MUST_CHECK enum errc issuer_code_redeem(const struct provider *provider, const struct issuer_sign_in *sign_in, char **ret_token,
                                        struct error *e);

#endif
