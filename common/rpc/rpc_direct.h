/*
 * rpc_direct - a channel to a service of this process that can answer some calls on the caller's stack.
 *
 * An ordinary answer waits in the executor's queue, where other requests push its bytes out of the processor's cache.
 * Thread: any.
 */
#ifndef COMMON_RPC_RPC_DIRECT_H
#define COMMON_RPC_RPC_DIRECT_H

#include "common/rpc/rpc.h"

struct rpc_direct {
    struct rpc_channel channel; /* with rpc_direct_vt */
    void (*call)(struct rpc_direct *direct, struct rpc_call *call);
    /* Never waits, and never runs call->done. True: the call has succeeded and has its reply. False: the call is unchanged. */
    bool (*try_call)(struct rpc_direct *direct, struct rpc_call *call);
};

extern const struct rpc_channel_vt rpc_direct_vt;

/* NULL if the channel is NULL or of another kind. */
struct rpc_direct *rpc_direct_of(struct rpc_channel *channel);

#endif
