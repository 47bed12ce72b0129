/*
 * cluster_greeting - every process greets the voters, so that all find each other without a leader.
 *
 * A greeting carries the addresses of voters (server/datadir/voter_book.h) and the certificate authority (cluster_authority.h). While no
 * leader answers, a process also searches: it greets whichever voter of its cluster listens at a --join address or at a known address.
 * If that fails, it offers its CA certificates there, since a restored voter may not know of the latest rotation.
 * Greetings also test the links to the voters, and carry link reports (server/cluster/links/link_watch.h).
 * Thread: server->completions; start and stop on the main thread.
 */
#ifndef SERVER_CLUSTER_CLUSTER_GREETING_H
#define SERVER_CLUSTER_CLUSTER_GREETING_H

#include "common/base/error.h"
#include "common/base/id.h"

#include <stdbool.h>

struct rpc_call;
struct server;

/* A step of the start, once the identity is known. */
MUST_CHECK enum errc cluster_greeting_start(struct server *server, struct error *e);
void cluster_greeting_stop(struct server *server); /* waits */
/* A voter has refused this process because it was removed. Any thread, between start and stop. */
bool cluster_greeting_says_removed(const struct server *server);
/* On a voter: answers CLUSTER_GREET and AUTHORITY_OFFER. Any thread. */
void cluster_greeting_serve(struct server *server, struct rpc_call *call);
/* The voter that claimed to lead in its last answer. False: none did. Any thread. */
bool cluster_greeting_leader(struct server *server, struct node_id *ret_leader);

#endif
