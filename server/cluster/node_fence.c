#include "server/cluster/node_fence.h"

#include "common/base/list.h"
#include "common/rpc/rpc_schema.h"
#include "server/cluster/history_witness.h"

static bool changes_shards(unsigned method)
{
    return method == RPC_NODE_SHARD_PUT || method == RPC_NODE_SHARD_OPEN || method == RPC_NODE_SHARD_WRITE ||
           method == RPC_NODE_SHARD_COMMIT || method == RPC_NODE_SHARD_ABORT || method == RPC_NODE_SHARD_FREE ||
           method == RPC_NODE_SHARD_LEND || method == RPC_NODE_SHARD_FILL || method == RPC_NODE_SHARD_PERMIT;
}

/* The guard is held until the call is queued. Otherwise the next leader's calls could overtake it on another loop. */
static bool change_start(struct node_fence *fence, struct rpc_call *call)
{
    (void)pthread_mutex_lock(&fence->guard);
    const bool is_leader = node_id_equal(fence->leader, call->peer->node);
    if (is_leader) {
        rpc_call_start(fence->node, call);
    }
    (void)pthread_mutex_unlock(&fence->guard);
    return is_leader;
}

static void on_call(struct rpc_channel *channel, struct rpc_call *call)
{
    struct node_fence *fence = container_of(channel, struct node_fence, channel);
    if (call->method == RPC_NODE_SHARD_FREE && fence->witness != NULL &&
        history_witness_allow_free(fence->witness, &call->error) != ERRC_OK) {
        rpc_call_finish(call, call->error.code);
    } else if (call->peer == NULL || call->peer->role != ROLE_METADATA || !changes_shards(call->method)) {
        rpc_call_start(fence->node, call);
    } else if (!change_start(fence, call)) {
        rpc_call_finish(call, error_set(&call->error, ERRC_UNAVAILABLE,
                                        "only the leader may change shards, and this voter was not the leader when the node last checked"));
    }
}

static const struct rpc_channel_vt fence_vt = { on_call };

void node_fence_init(struct node_fence *fence, struct rpc_channel *node, struct history_witness *witness)
{
    *fence = (struct node_fence){ .channel.vt = &fence_vt, .node = node, .witness = witness };
    (void)pthread_mutex_init(&fence->guard, NULL);
}

void node_fence_heard(struct node_fence *fence, struct node_id voter, bool leads, uint64_t asked_ns)
{
    (void)pthread_mutex_lock(&fence->guard);
    if (leads && asked_ns >= fence->asked_ns) {
        fence->leader = voter;
        fence->asked_ns = asked_ns;
    } else if (!leads && node_id_equal(fence->leader, voter)) {
        fence->leader = (struct node_id){ { 0 } };
    }
    (void)pthread_mutex_unlock(&fence->guard);
}
