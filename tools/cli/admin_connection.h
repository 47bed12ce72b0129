/*
 * admin_connection - where an admin command finds its server, and where its keys
 * come from: CAIRN_ACCESS_KEY and CAIRN_SECRET_KEY, with CAIRN_SESSION_TOKEN or AWS_SESSION_TOKEN where they are temporary; else the
 * profile file (lines `access_key = ...`, `secret_key = ...`, `session_token = ...`, `admin = ADDR:PORT`; default ~/.config/cairn/profile).
 */
#ifndef TOOLS_CLI_ADMIN_CONNECTION_H
#define TOOLS_CLI_ADMIN_CONNECTION_H

#include "common/base/error.h"

#include <stdbool.h>

#define ADMIN_TEXT_BYTES    256
#define ADMIN_TOKEN_BYTES   12800
#define ADMIN_ADDRESSES_MAX 16

struct admin_connection {
    char admins[ADMIN_ADDRESSES_MAX][ADMIN_TEXT_BYTES]; /* URL bases without a path: http://127.0.0.1:9001 */
    unsigned admin_count;                               /* they are asked in turn until one answers */
    char access_key[ADMIN_TEXT_BYTES];
    char secret_key[ADMIN_TEXT_BYTES];
    char session_token[ADMIN_TOKEN_BYTES]; /* empty: the keys are permanent */
    const char *ca_file;                   /* for https; may be NULL */
    unsigned timeout_s;                    /* of each request, where a command needs a short one; else 0 */
};

/* --admin, --profile and --ca as they were typed. Each is borrowed, and NULL if it was not given. */
struct connection_options {
    const char *admin, *profile, *ca_file;
};

MUST_CHECK enum errc admin_connection_resolve(const struct connection_options *given, struct admin_connection *ret_connection,
                                              struct error *e);
/* The same connection with only one of its addresses. */
struct admin_connection admin_connection_only(const struct admin_connection *connection, unsigned index);

#endif
