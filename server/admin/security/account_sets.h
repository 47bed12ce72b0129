/*
 * account_sets - the member "accounts" of targets, remotes, transforms and replication destinations in the admin API.
 *
 * Functions that return `unsigned` return the HTTP status. Thread: an admin command's.
 */
#ifndef SERVER_ADMIN_SECURITY_ACCOUNT_SETS_H
#define SERVER_ADMIN_SECURITY_ACCOUNT_SETS_H

#include "common/base/codec.h"
#include "common/base/error.h"
#include "server/admin/admin_routes.h"

/* Appends the set that the body gives: a list of names or numbers, or null for all accounts. Without the member it appends `before`. */
unsigned account_set_read(const struct admin_query *query, struct slice before, struct enc *out, struct error *e);
/* A list of names, with the canonical id for a deleted account; null for all accounts. Gives. */
json_t *account_set_json(struct server *server, struct slice accounts);


#endif
