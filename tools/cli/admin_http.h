/*
 * admin_http - one signed request to an admin port, JSON in the answer.
 */
#ifndef TOOLS_CLI_ADMIN_HTTP_H
#define TOOLS_CLI_ADMIN_HTTP_H

#include "common/base/codec.h"
#include "tools/cli/connection.h"

#include <jansson.h>

/*
 * Asks the addresses in turn while one cannot be reached, has no leader or denies access. A change whose outcome is unknown is never
 * repeated.
 *
 * target  path and query, already percent-encoded: "/admin/v1/status"
 * body    JSON text or NULL
 * Returns OK with *ret_json (gives: json_decref) for a 2xx answer. Otherwise an error whose text is the
 * server's message, or says why it could not be asked.
 */
MUST_CHECK enum errc admin_request(const struct connection *options, const char *method, const char *target, const char *body,
                                   json_t **ret_json, struct error *e);
/* Whether the address accepts a connection and then fails to answer a health check. */
bool admin_is_silent(const struct connection *options, unsigned index);

/* Percent-encoded, for a target. Gives. */
char *admin_escape(const char *text);
/* GET of one path of the first address; the answer's bytes are appended. The same errors. */
MUST_CHECK enum errc admin_fetch(const struct connection *options, const char *target, struct enc *ret_answer, struct error *e);

#endif
