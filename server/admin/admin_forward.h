/*
 * admin_forward - a request of the admin port goes from the voter that was asked to the one that leads.
 *
 * It was authenticated by the first; the second trusts that voter's certificate. Nobody forwards twice. While nobody leads it
 * is tried again for some seconds: an election takes one or two.
 */
#ifndef SERVER_ADMIN_ADMIN_FORWARD_H
#define SERVER_ADMIN_ADMIN_FORWARD_H

#include "common/rpc/rpc.h"
#include "gateway/data/metadata_client.h"
#include "server/admin/admin_verb.h"

struct admin_request;
struct http_request;

/* Zeroed at first. */
struct admin_forward {
    struct rpc_call call;
    struct enc head;
    bool is_sent; /* the next step has to look at `call` */
    unsigned next_voter;
    uint64_t until_ns;
    const struct http_request *relayed; /* set by a gateway: see admin_relay.h */
    unsigned first_voter;
    bool met_older_voter;
    bool was_answered;
    enum admin_work work;        /* set by the caller: that of the route */
    struct metadata_voter voter; /* that `call` goes to */
    struct timer caller_check;   /* its task also sends `call` */
};

/* Is it for another process to answer? */
bool admin_forward_wanted(struct server *server, const struct admin_route *route);
/* Suspends or repeats the run until there is an answer. 503: nobody leads, or the leader did not answer and may have done it. */
struct admin_answer admin_forward_step(struct admin_turn *run, struct admin_forward *forward, const struct admin_request *request);
/* RPC_ADMIN_REQUEST, at the voter that leads from another one, at a storage node from the leader; any thread. */
void admin_forwarded(struct server *server, struct rpc_call *call);
/* node_side.c: a storage node answers the voter that leads. */
void cluster_node_service_init(struct server *server);

#endif
