/*
 * cluster_hand - this storage node's or gateway's share of repairs and moves (upkeep/repair_hand.h), on a thread of its own.
 *
 * Thread: the main one, but for cluster_hand_leader().
 */
#ifndef SERVER_CLUSTER_CLUSTER_HAND_H
#define SERVER_CLUSTER_CLUSTER_HAND_H

#include "common/rpc/rpc.h"

struct cluster_hand;
struct server;

void cluster_hand_start(struct server *server);
/* That voter has said that it leads; one of an older release is asked for nothing. From any thread. */
void cluster_hand_leader(struct server *server, struct node_id voter, struct rpc_channel *channel);
/* Before the disks are closed; waits. Fine where none was started. */
void cluster_hand_stop(struct server *server);
/* When the disks are closed and the clients have ended, and with them its calls. NULL is fine. */
void cluster_hand_free(struct cluster_hand *hand);

/* Of a struct server with a gateway: its work for clients so far, for upkeep/client_meter.h. */
uint64_t server_gateway_served(void *data);

#endif
