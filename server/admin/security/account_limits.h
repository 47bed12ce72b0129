/* account_limits - `cairn account limits`, and the defaults of new accounts (docs/reference/users.md). Thread: one that may wait. */
#ifndef SERVER_ADMIN_SECURITY_ACCOUNT_LIMITS_H
#define SERVER_ADMIN_SECURITY_ACCOUNT_LIMITS_H

#include "features/identity/store/users_change.h"
#include "server/admin/admin_routes.h"

/* All return the HTTP status. */
/* For a user who is created or deleted: the account that the user owns gets the defaults, or loses its limits. */
unsigned account_limits_follow(const struct users_change *change);
/* Adds `limit_warnings`, the first 20 limits that accounts have reached, and `limit_warning_count`. */
MUST_CHECK enum errc account_limits_warnings(struct server *server, json_t *json, struct error *e);

#endif
