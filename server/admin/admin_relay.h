/*
 * admin_relay - an admin call from the console travels from a gateway to the leader with the user's signature.
 *
 * The leader takes it through the same gate as a request of its own port. It believes the gateway only about the client's connection.
 */
#ifndef SERVER_ADMIN_ADMIN_RELAY_H
#define SERVER_ADMIN_ADMIN_RELAY_H

#include "common/http/http_request.h"
#include "common/rpc/rpc.h"

struct server;

/* Appends the head of an RPC_ADMIN_RELAY. */
void admin_relay_write(const struct http_request *http, struct slice body, struct slice ticket, struct enc *out);
void admin_relay_serve(struct server *server, struct rpc_call *call); /* any thread */
const atomic_bool *admin_relay_has_left(struct http_request *http);   /* of a request that admin_relay_serve() has made */

#endif
