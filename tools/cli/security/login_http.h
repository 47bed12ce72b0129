/*
 * login_http - what `cairn login` asks of issuers and of STS: a GET, or the POST of a form.
 */
#ifndef TOOLS_CLI_SECURITY_LOGIN_HTTP_H
#define TOOLS_CLI_SECURITY_LOGIN_HTTP_H

#include "common/base/codec.h"
#include "common/base/error.h"

struct login_tls {
    const char *ca_file;             /* NULL: the system's authorities, like the next: none */
    const char *cert_file, *key_file;
};

/* Appends NAME=VALUE, encoded, unless the value is NULL. */
void login_form_add(struct enc *form, const char *name, const char *value);
/* form NULL: a GET. *ret_answer: the body whatever the status, with a NUL; gives. UNAVAILABLE. */
MUST_CHECK enum errc login_http(const struct login_tls *tls, const char *url, const struct enc *form, char **ret_answer, struct error *e);
/* The text of the first element of this name in an answer of STS; gives. NULL: there is none. */
char *login_element(const char *xml, const char *name);

#endif
