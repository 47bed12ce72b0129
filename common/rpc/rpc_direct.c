#include "common/rpc/rpc_direct.h"

#include "common/base/list.h"

static void direct_call(struct rpc_channel *channel, struct rpc_call *call)
{
    struct rpc_direct *direct = container_of(channel, struct rpc_direct, channel);
    direct->call(direct, call);
}

const struct rpc_channel_vt rpc_direct_vt = { direct_call };

struct rpc_direct *rpc_direct_of(struct rpc_channel *channel)
{
    return channel != NULL && channel->vt == &rpc_direct_vt ? container_of(channel, struct rpc_direct, channel) : NULL;
}
