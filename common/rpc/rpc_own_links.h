/*
 * rpc_own_links - lets a busy event loop call a server over connections of its own, instead of through the client's one thread.
 *
 * They only make calls cheaper. A call that finds no such connection ready goes through the client as usual, so idle loops hold no
 * connections, and no call waits for a handshake that it would not have needed otherwise (README.md, "Own links").
 * Thread: the calling loop's.
 */
#ifndef COMMON_RPC_RPC_OWN_LINKS_H
#define COMMON_RPC_RPC_OWN_LINKS_H

#include "common/io/loop.h"
#include "common/rpc/rpc.h"

#define RPC_OWN_LINK_CALLS 32 /* to one server within a second make a loop connect to it */

/* From now on this loop may connect by itself to the servers of clients that allow it. Those clients must outlive the end below. */
void rpc_own_links_begin(struct loop *loop);
/* Cancels the calls on this loop's connections, and calls `ended` when they are closed. Later calls go through the clients. */
void rpc_own_links_end(void (*ended)(void *data), void *data);

/* Whether a series of long calls that begins now should use this loop's own connections. See rpc_call.keeps_to_own_link. */
bool rpc_own_link_is_chosen(struct rpc_channel *channel);

#endif
