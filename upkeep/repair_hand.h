/*
 * repair_hand - what a storage node or a gateway does for repairs and moves: asks the leader for orders, and carries their bytes.
 *
 *   ASKING -> an order: COPYING (shard_copy.h), reported each second -> its end is reported until the leader has heard it
 *
 * An order says all that is needed: no metadata and no map are asked. It is dropped when the leader says that its lease is over, or
 * has not answered for as long as a lease lasts. That saves work; safety does not rest on it (upkeep/README.md).
 * A process that is busy with clients (client_meter.h) takes fewer orders.
 * Thread: its executor (serial), but for repair_hand_start() and repair_hand_leader().
 */
#ifndef UPKEEP_REPAIR_HAND_H
#define UPKEEP_REPAIR_HAND_H

#include "common/base/role.h"
#include "common/rpc/rpc.h"

struct repair_hand;

struct repair_hand_config {
    struct executor *executor;
    enum cluster_role role; /* ROLE_STORAGE_NODE, ROLE_GATEWAY */
    /* To a storage node, which may be this process; lives as long as the hand. NULL: there is no way. */
    struct rpc_channel *(*reach)(void *data, struct node_id node, struct slice address);
    /* The counter of this process's work for clients (client_meter.h). */
    uint64_t (*served)(void *data);
    /* For the log; may be NULL. */
    void (*shard_failed)(void *data, struct disk_id disk, const struct rpc_call *call);
    void *data;
};

struct repair_hand *repair_hand_start(const struct repair_hand_config *config);
/* Who is asked from now on; lives as long as the hand. NULL: nobody. */
void repair_hand_leader(struct repair_hand *hand, struct rpc_channel *leader);
/* Its orders are dropped, and it makes no more calls; those under way end by themselves. */
void repair_hand_stop(struct repair_hand *hand);
/* When they have. */
void repair_hand_free(struct repair_hand *hand);

#endif
