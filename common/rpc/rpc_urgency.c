#include "common/rpc/rpc_urgency.h"

#include "common/base/extent.h"
#include "common/messages/node_messages.h"

bool rpc_urgency_is_short(const struct rpc_call *call)
{
    if (call->order != 0) {
        return false;
    }
    if (call->method == RPC_NODE_SHARD_PUT) {
        return call->payload_count == 1 && call->payloads[0]->len <= CELL_BYTES_MAX;
    }
    struct node_shard_read read;
    return call->method == RPC_NODE_SHARD_READ && node_shard_read_decode(call->head, &read) == ERRC_OK && read.cell_count == 1;
}

bool rpc_urgency_has_priority(const struct rpc_method_info *info)
{
    return info != NULL && info->lane == RPC_LANE_SMALL && info->number >= RPC_SERVICE_META &&
           info->number <= RPC_SERVICE_LAST(RPC_SERVICE_META);
}
