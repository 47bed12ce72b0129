#include "server/cluster/node_permits.h"

#include "common/base/list.h"
#include "common/messages/node_messages.h"
#include "common/rpc/rpc_schema.h"

static enum errc permit_take(struct node_permits *permits, struct rpc_call *call)
{
    struct node_shard_permit message;
    if (node_shard_permit_decode(call->head, &message) != ERRC_OK) {
        return error_set(&call->error, ERRC_CORRUPT, "the permit is malformed");
    }
    const uint64_t until_ns = env_now_ns(permits->env) + REPAIR_LEASE_MS_MAX * UINT64_C(1000000);
    spin_lock_take(&permits->lock);
    permits->of[message.place] = (struct node_permit){ message.holder, message.extent, until_ns };
    spin_lock_give(&permits->lock);
    return ERRC_OK;
}

static bool is_permitted(struct node_permits *permits, const struct rpc_call *call)
{
    struct node_shard_read message;
    const uint64_t now_ns = env_now_ns(permits->env);
    bool found = false;
    if (node_shard_read_decode(call->head, &message) != ERRC_OK) {
        return false;
    }
    spin_lock_take(&permits->lock);
    for (unsigned i = 0; !found && i < REPAIR_PERMITS_MAX; i++) {
        const struct node_permit *permit = &permits->of[i];
        found =
            now_ns < permit->until_ns && extent_id_equal(permit->extent, message.extent) && node_id_equal(permit->holder, call->peer->node);
    }
    spin_lock_give(&permits->lock);
    return found;
}

static void on_call(struct rpc_channel *channel, struct rpc_call *call)
{
    struct node_permits *permits = container_of(channel, struct node_permits, channel);
    bool of_node = call->peer != NULL && call->peer->role == ROLE_STORAGE_NODE;
    if (call->method == RPC_NODE_SHARD_PERMIT) {
        rpc_call_finish(call, permit_take(permits, call));
    } else if (call->method == RPC_NODE_SHARD_FETCH && of_node && !is_permitted(permits, call)) {
        rpc_call_finish(call, error_set(&call->error, ERRC_DENIED, "the leader has not let the caller read this extent"));
    } else {
        rpc_call_start(permits->node, call);
    }
}

void node_permits_init(struct node_permits *permits, struct env *env, struct rpc_channel *node)
{
    static const struct rpc_channel_vt vt = { on_call };
    *permits = (struct node_permits){ .channel.vt = &vt, .node = node, .env = env };
    spin_lock_init(&permits->lock);
}
