/* grant_owner - a bucket, its account and that account's users, as the admin API shows them. */
#ifndef TOOLS_CLI_OBJECTS_GRANT_OWNER_H
#define TOOLS_CLI_OBJECTS_GRANT_OWNER_H

#include "common/base/error.h"
#include "tools/cli/connection.h"

#include <jansson.h>

struct grant_owner {
    const struct connection *connection;
    json_t *bucket, *account;
};

/* It needs the admin port and an operator's keys. Call grant_owner_done() also after an error. */
MUST_CHECK enum errc grant_owner_find(struct grant_owner *owner, const struct connection *connection, const char *bucket, struct error *e);
void grant_owner_done(struct grant_owner *owner);
/* *ret stays NULL if there is no such user. */
MUST_CHECK enum errc grant_owner_user_find(const struct grant_owner *owner, const char *name, json_t **ret, struct error *e);
/* Removes what `cairn bucket allow` has written for users who were deleted or renamed. */
MUST_CHECK enum errc grant_owner_stale_drop(const struct grant_owner *owner, json_t *statements, struct error *e);

#endif
