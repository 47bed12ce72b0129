/*
 * node_fence - shards are changed for the voter that leads, and for no other one.
 *
 * Repair, moves and garbage collection belong to the leader, and write and free shards under names that the next leader uses too. One
 * that stood still, was cut off, or whose call was long on its way may speak for a lead that has ended. A storage node asks every voter
 * once a second whether it leads (the heartbeat), and refuses changes by the others; after a start, by all until one has said yes.
 * Gateways are not concerned: what they write is named by their session, and ends with it. Reading is free. Nor are those who work
 * for a leader: they can fill what it has opened for them, and nothing else (upkeep/README.md).
 * Thread: any. A change that was let through is queued at its disk before node_fence_heard() can name another leader.
 */
#ifndef SERVER_CLUSTER_NODE_FENCE_H
#define SERVER_CLUSTER_NODE_FENCE_H

#include "common/rpc/rpc.h"

#include <pthread.h>

struct history_witness;

struct node_fence {
    struct rpc_channel channel;    /* in front of `node` */
    struct rpc_channel *node;
    struct history_witness *witness; /* may forbid anybody to free shards; may be NULL */
    pthread_mutex_t guard;
    struct node_id leader;         /* zero: not known */
    uint64_t asked_ns;             /* when it was asked what it answered */
};

void node_fence_init(struct node_fence *fence, struct rpc_channel *node, struct history_witness *witness);
/* The voter's answer to what it was asked at asked_ns. One that led before that says nothing of who leads now. */
void node_fence_heard(struct node_fence *fence, struct node_id voter, bool leads, uint64_t asked_ns);

#endif
