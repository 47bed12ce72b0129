/*
 * cluster_clock - is a gateway's clock that of the voters?
 *
 * A signature is good for 15 minutes, so a gateway whose clock runs away refuses all clients at once, one day. It compares its
 * clock with every voter's. One of them may share it, so the majority of those that answer decides. A difference of a minute shows in
 * its log, at /readyz and in `cairn status`. From 15 minutes on it is not ready. A voter of an older release does not know the question.
 */
#ifndef SERVER_CLUSTER_CLUSTER_CLOCK_H
#define SERVER_CLUSTER_CLUSTER_CLOCK_H

#include "common/base/error.h"
#include "common/rpc/rpc.h"

#include <jansson.h>

struct meta_cluster_reply;
struct server;

#define CLOCK_USELESS_S 900   /* every signature of a client is refused */
#define CLOCK_OFF_MS 60000 /* so much is said */

MUST_CHECK enum errc cluster_clock_start(struct server *server, struct error *e);
void cluster_clock_stop(struct server *server); /* waits */
struct cluster_clock;
void cluster_clock_free(struct cluster_clock *clock); /* NULL is fine */
/* How far the clock of this gateway is ahead of the majority's, in ms, where that is worth saying; else 0. Any thread. */
int64_t cluster_clock_ahead_ms(struct server *server);
bool cluster_clock_is_useless(struct server *server);
/* How far a clock is at least ahead of more than half of the others, or (negative) behind them; otherwise 0. Sorts the array. Pure. */
int64_t cluster_clock_majority_lead(int64_t *leads_ms, unsigned count);
/* A voter's answer to a gateway, which it remembers, or to another voter. */
MUST_CHECK enum errc cluster_clock_answer(struct server *server, struct rpc_call *call);
/* [{"node", "seconds"}] of gateways that speak and whose clocks are ahead of this voter's, or (negative) behind it. Gives. */
json_t *cluster_clocks_json(struct server *server, const struct meta_cluster_reply *map);

#endif
