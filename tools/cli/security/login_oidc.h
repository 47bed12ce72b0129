/*
 * login_oidc - gets an ID token for the person at this terminal: by his browser, which comes back to a port of the loopback, or by a code
 * that he types on any device. Source: RFC 8252, RFC 7636 (PKCE), RFC 8628.
 */
#ifndef TOOLS_CLI_SECURITY_LOGIN_OIDC_H
#define TOOLS_CLI_SECURITY_LOGIN_OIDC_H

#include "tools/cli/security/login_http.h"

#include <stdio.h>

struct login_oidc {
    struct login_tls tls;
    const char *issuer, *client_id, *scopes;
    const char *client_secret; /* NULL: a public client */
    bool by_device;
    uint16_t port;             /* that the browser comes back to; 0: any */
    FILE *person;              /* what he is to do is told there */
};

MUST_CHECK enum errc login_oidc_token(const struct login_oidc *login, char **ret_token, struct error *e); /* gives */

#endif
