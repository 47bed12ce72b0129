/*
 * users_lookup - who may ask this process: root, and those whom its directory of users knows.
 *
 * Thread: main, but for what says so.
 */
#ifndef FEATURES_IDENTITY_STORE_USERS_LOOKUP_H
#define FEATURES_IDENTITY_STORE_USERS_LOOKUP_H

#include "gateway/auth/auth_request.h"

struct service_context;

/* Starts the directory. A voter has to start without a quorum: nothing is read before somebody other than root asks. */
void server_identities_on_demand(struct service_context *process);
void server_identities_stop(struct service_context *process);
/* Waits until what this process knows of them is as new as this call, or cannot be had. */
void server_identities_await(struct service_context *process);
bool server_root_find(const struct service_context *process, struct slice access_key,
                      struct auth_identity *ret_identity); /* the root keys alone. Any thread */

#endif
