/*
 * users_lookup - who may ask this process: root, and those whom its directory of users knows.
 *
 * Thread: main, but for what says so.
 */
#ifndef IDENTITY_STORE_USERS_LOOKUP_H
#define IDENTITY_STORE_USERS_LOOKUP_H

#include "gateway/auth/auth_request.h"

struct server;

/* Users and their keys, for a gateway: before it. */
MUST_CHECK enum errc server_step_identities(struct server *server, struct error *e);
/* The same for a voter, which has to start without a quorum: nothing is read before somebody other than root asks. */
void server_identities_on_demand(struct server *server);
void server_identities_stop(struct server *server);
/* Waits until what this process knows of them is as new as this call, or cannot be had. */
void server_identities_await(struct server *server);
bool server_root_find(void *data, struct slice access_key, struct auth_identity *ret_identity); /* the root keys alone. Any thread */

#endif
