/*
 * rpc_urgency - which calls must not wait behind shards (README.md, "Small calls"). Pure.
 */
#ifndef COMMON_RPC_RPC_URGENCY_H
#define COMMON_RPC_RPC_URGENCY_H

#include "common/rpc/rpc.h"
#include "common/rpc/rpc_schema.h"

/* A call of the bulk lane that moves at most one cell, and needs no order. */
bool rpc_urgency_is_short(const struct rpc_call *call);
/* Raft and the metadata: their connections go first in the machine's own packet queue. `info` may be NULL. */
bool rpc_urgency_has_priority(const struct rpc_method_info *info);

#endif
