/*
 * connection - decides which store a command talks to, and with which keys (docs/reference/quick-start.md).
 *
 * Keys and addresses come from one source: the named profile, else the environment, else the current profile. Only options can replace a
 * part of it. An address that the source lacks is left empty unless the local default belongs to the same store, so call
 * connection_require() before using one.
 */
#ifndef TOOLS_CLI_CONNECTION_H
#define TOOLS_CLI_CONNECTION_H

#include "common/base/error.h"

#include <limits.h>

#define CONNECTION_TEXT_BYTES  256
#define CONNECTION_TOKEN_BYTES 12800
#define CONNECTION_ADMINS_MAX  16

/* Settings as they were typed. NULL: not given. */
struct connection_settings {
    const char *endpoint, *admin, *region, *ca_file;
    const char *access_key, *secret_key, *session_token;
};

/* What the command line says. NULL: not given. */
struct connection_options {
    const char *profile, *endpoint, *admin, *region, *ca_file;
    bool needs_endpoint;
};

enum connection_source { CONNECTION_FROM_NAMED_PROFILE, CONNECTION_FROM_ENVIRONMENT, CONNECTION_FROM_CURRENT_PROFILE };
enum connection_port { CONNECTION_S3, CONNECTION_ADMIN };

/* It may be copied. A text that is not known is empty. */
struct connection {
    enum connection_source source;
    char profile[CONNECTION_TEXT_BYTES];
    char endpoint[CONNECTION_TEXT_BYTES];                      /* http(s)://HOST[:PORT] */
    char admins[CONNECTION_ADMINS_MAX][CONNECTION_TEXT_BYTES]; /* likewise; they are asked in turn until one answers */
    unsigned admin_count;
    bool is_endpoint_given; /* false: it is a default, or not known */
    char region[CONNECTION_TEXT_BYTES];
    char ca_file[PATH_MAX];
    char access_key[CONNECTION_TEXT_BYTES], secret_key[CONNECTION_TEXT_BYTES];
    char session_token[CONNECTION_TOKEN_BYTES];
    unsigned timeout_s; /* of each admin request, if a command needs a short one; else 0 */
};

MUST_CHECK enum errc connection_resolve(const struct connection_options *options, struct connection *ret, struct error *e);
/* Checks the settings and completes their addresses, without looking at profiles or the environment. */
MUST_CHECK enum errc connection_from_settings(const struct connection_settings *settings, struct connection *ret, struct error *e);
/* INVALID, with advice, if the keys or the address of that port are not known. */
MUST_CHECK enum errc connection_require(const struct connection *connection, enum connection_port port, struct error *e);
const char *connection_ca_file(const struct connection *connection); /* NULL: none */
/* The same connection with only one of its admin addresses. */
struct connection connection_only(const struct connection *connection, unsigned index);
/* The CAIRN_ variables. It has both keys or neither. */
struct connection_settings connection_environment(void);

#endif
