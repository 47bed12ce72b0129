/*
 * admin_abandon - tells the leader that the client of a forwarded admin request has left (docs/formats/rpc.md, "Abandoned admin calls").
 *
 * Thread: any, except where it is said.
 */
#ifndef SERVER_ADMIN_ADMIN_ABANDON_H
#define SERVER_ADMIN_ADMIN_ABANDON_H

#include "common/base/digest.h"
#include "common/base/list.h"
#include "common/rpc/rpc.h"

#define ADMIN_TICKET_NAME "cairn-ticket" /* of a parameter or header with a random value, by which equal requests differ */

struct server;

/* On the admin thread of the process that has sent `call` to the voter. Nobody waits for the outcome. */
void admin_abandon_send(struct server *server, struct node_id voter, const struct rpc_call *call);

/* A request that this process is serving. Written by admin_abandon.c. */
struct admin_served {
    struct list link;
    struct server *server;
    struct node_id sender;
    uint8_t head_hash[SHA256_BYTES];
    atomic_bool has_left;
};

void admin_served_begin(struct admin_served *served, struct server *server, const struct rpc_call *call);
void admin_served_end(struct admin_served *served);
/* True: the call, which has this method and body, was such a notice, and is finished. */
bool admin_abandon_take(struct server *server, struct rpc_call *call, struct slice method, struct slice body);
void admin_abandon_all(struct server *server); /* for a stop */

#endif
