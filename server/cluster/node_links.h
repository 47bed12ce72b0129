/*
 * node_links - clients to the storage nodes, where the newest map has them.
 *
 * A client lives as long as the process: somebody may hold its channel. Thread: any; under the cluster's guard.
 */
#ifndef SERVER_CLUSTER_NODE_LINKS_H
#define SERVER_CLUSTER_NODE_LINKS_H

#include "common/messages/cluster_messages.h"
#include "common/messages/metadata_messages.h"
#include "server/cluster/cluster_hearing.h"

struct cluster;
struct rpc_channel;
struct rpc_client;
struct server;

/* The client to a storage node, which follows its address. */
struct cluster_peer {
    struct node_id node;
    bool current;                  /* the newest map says that the node is there */
    char address[CLUSTER_ADDRESS_BYTES_MAX + 1];
    struct rpc_client *client;
};

/* Written by node_links.c. */
struct node_links {
    struct id_table peers;         /* of struct cluster_peer; replaced nodes stay until the process ends */
    unsigned storage_count;        /* storage nodes in that map that were not removed */
    unsigned joined_count;         /* processes in that map, of all roles and states */
    uint64_t revision;             /* of the newest map that they were made from */
};

/* The map's nodes have changed, or may have: makes clients to those that are new. Any thread. */
void cluster_nodes_take(void *server, const struct meta_cluster_reply *map);
/* The next map is taken whatever its revision. */
void cluster_nodes_rewind(void *server);
/* Where the map that this process knows has the storage node; NULL: it has none. Under the guard. */
const char *cluster_peer_address(const struct cluster *cluster, struct node_id node);
/* The address at which this process calls a storage node or a voter; empty if it knows none. Takes the guard. */
void cluster_link_address(struct cluster *cluster, struct node_id node, char ret_address[CLUSTER_ADDRESS_BYTES_MAX + 1]);
/* To the storage node, where the newest map has it; NULL: it has none. Lives as long as the process. */
struct rpc_channel *cluster_node_channel(struct cluster *cluster, struct node_id node);
/* To the storage node at that address, for a process without a map. Lives as long as the process. */
struct rpc_channel *cluster_node_reach(struct server *server, struct node_id node, struct slice address);
/* No call is under way: the clients end. */
void node_links_end(struct cluster *cluster);
void node_links_free(struct cluster *cluster);

/* Under the guard. Its disks count as online from this heartbeat on, so calls to it must not fail for an earlier attempt. */
void cluster_node_is_back(const struct cluster *cluster, struct node_id node);

#endif
