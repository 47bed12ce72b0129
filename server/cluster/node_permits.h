/*
 * node_permits - another storage node reads here what the leader has given it to repair, and nothing else.
 *
 * A storage node's certificate alone lets it read no shard. The leader names, with each lease, the one extent that its holder may
 * fetch (SHARD_PERMIT). Permits live in memory: after a start the worker is refused, and does without this node or gives up.
 * Thread: any.
 */
#ifndef SERVER_CLUSTER_NODE_PERMITS_H
#define SERVER_CLUSTER_NODE_PERMITS_H

#include "common/base/spin_lock.h"
#include "common/messages/repair_messages.h"
#include "common/rpc/rpc.h"

struct node_permits {
    struct rpc_channel channel; /* in front of `node` */
    struct rpc_channel *node;
    struct env *env;
    struct spin_lock lock; /* guards `of` */
    struct node_permit {
        struct node_id holder;
        struct extent_id extent;
        uint64_t until_ns;
    } of[REPAIR_PERMITS_MAX];
};

void node_permits_init(struct node_permits *permits, struct env *env, struct rpc_channel *node);

#endif
