/* tls_policy - the TLS versions and ciphers that the HTTPS ports accept. Thread: any. */
#ifndef COMMON_HTTP_TLS_POLICY_H
#define COMMON_HTTP_TLS_POLICY_H

#include "common/base/error.h"

struct ssl_ctx_st; /* OpenSSL's SSL_CTX */

/* Borrows its texts. A TLS version for which no cipher is named uses the system's, those with forward secrecy first. */
struct tls_policy {
    const char *min_version; /* "1.2" or "1.3"; NULL means 1.2 */
    const char *ciphers;     /* IANA or OpenSSL names, the preferred one first, separated by commas or colons; may be NULL */
};

/* INVALID: a name is unknown, or could never be used. */
MUST_CHECK enum errc tls_policy_check(struct tls_policy policy, struct error *e);
/* Also fails if `context` has a key that none of the named TLS 1.2 ciphers can use. */
MUST_CHECK enum errc tls_policy_apply(struct tls_policy policy, struct ssl_ctx_st *context, struct error *e);

#endif
