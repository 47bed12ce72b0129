/*
 * admin_storage - the admin routes that the storage key opens (common/io/storage_key.h), and who signs with it.
 *
 * Each is a narrower form of an operator's route. Thread: server->admin_jobs for the routes, else any.
 */
#ifndef SERVER_ADMIN_CLUSTER_ADMIN_STORAGE_H
#define SERVER_ADMIN_CLUSTER_ADMIN_STORAGE_H

#include "gateway/auth/auth_request.h"
#include "server/admin/admin_routes.h"

/* A step of a voter's start: if a key file is named, it must be usable. */
MUST_CHECK enum errc admin_storage_key_check(struct server *server, struct error *e);
bool admin_storage_key_find(struct slice access_key, struct auth_identity *ret);
/* Whether the principal signed with the storage key, and the path is one of these routes. */
bool admin_storage_key_opens(const struct principal *principal, struct slice path);

#endif
