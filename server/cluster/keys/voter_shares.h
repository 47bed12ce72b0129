/*
 * voter_shares - the master key of a cluster in shares over its voters, a majority of which opens it; and what voters tell those who start.
 *
 * Each voter has the file `shares`. The one that leads deals, once the operator has said so (META setting "key-shares"). Calls:
 * docs/formats/rpc.md. Thread: any that may block, but for voter_shares_call().
 */
#ifndef SERVER_CLUSTER_KEYS_VOTER_SHARES_H
#define SERVER_CLUSTER_KEYS_VOTER_SHARES_H

#include "common/rpc/rpc.h"
#include "common/secrets/credentials.h"

#define SHARES_NAME "shares"
#define SHARES_SETTING "key-shares" /* one byte; 1: the voters share the master key */

struct server;

/* CREDENTIALS_GET, SHARES_GET, SHARES_PUT, from the port's loop. */
void voter_shares_call(struct server *server, struct rpc_call *call);

/* From a voter that has them open. UNAVAILABLE: none has. DENIED: this process was removed. connected_only: no other one is called. */
MUST_CHECK enum errc voter_credentials_ask(struct server *server, bool connected_only, struct credentials *ret, struct error *e);
/* On a voter: from its share and those of the others that answer. UNAVAILABLE: they are too few. */
MUST_CHECK enum errc voter_shares_open(struct server *server, struct credentials *ret, struct error *e);

/* By this voter's own state, which may be old. */
bool voter_shares_are_wanted(struct server *server);
bool voter_shares_is_holder(struct server *server); /* it votes */
/* The leader, on admin_jobs: deals or mends, if voters have changed or it is time. */
void voter_shares_follow(struct server *server);
/* Likewise: new shares, now. CONFLICT: a voter is away. */
MUST_CHECK enum errc voter_shares_deal(struct server *server, struct error *e);

#endif
