/* Clients to the storage nodes, made from the map. */
#include "server/cluster/node_links.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/cluster/cluster.h"
#include "server/cluster/roles/server_disks.h"

#include <stdio.h>
#include <string.h>

static struct cluster_peer *peer_add(struct server *server, const struct meta_node *node)
{
    struct cluster *cluster = server->cluster;
    cluster->nodes.peers = mem_realloc(cluster->nodes.peers, (cluster->nodes.count + 1) * sizeof(*cluster->nodes.peers));
    struct loop *loop = cluster->node_loops[cluster->nodes.count % cluster->node_loop_count];
    struct cluster_peer *peer = &cluster->nodes.peers[cluster->nodes.count++];
    *peer = (struct cluster_peer){ .node = node->id };
    (void)snprintf(peer->address, sizeof(peer->address), "%.*s", (int)node->address.len, (const char *)node->address.data);
    const struct rpc_client_config config = {
        .env = server->env, .loop = loop, .tls = cluster->tls, .address = peer->address,
        .cluster = cluster->identity.cluster, .self = cluster->identity.node, .role = ROLE_STORAGE_NODE, .node = node->id,
        .bytes_max = server_uploads_bytes_max(),
    };
    peer->client = rpc_client_create(&config);
    return peer;
}

/* The map's address takes precedence over one that a repair order names. */
static struct cluster_peer *peer_at(struct server *server, const struct meta_node *node, bool is_from_map)
{
    struct cluster *cluster = server->cluster;
    for (unsigned i = 0; i < cluster->nodes.count; i++) {
        struct cluster_peer *peer = &cluster->nodes.peers[i];
        if (!node_id_equal(peer->node, node->id)) {
            continue;
        }
        if ((is_from_map || !peer->current) && !slice_equal_str(node->address, peer->address)) {
            (void)snprintf(peer->address, sizeof(peer->address), "%.*s", (int)node->address.len, (const char *)node->address.data);
            rpc_client_move(peer->client, peer->address);
        }
        return peer;
    }
    return peer_add(server, node);
}

/* The node is reached where the map has it. */
static void peer_follow(struct server *server, const struct meta_node *node)
{
    struct cluster_peer *peer = peer_at(server, node, true);
    peer->current = true;
    cluster_map_set_node(server->map, node->id, rpc_client_channel(peer->client));
}

const char *cluster_peer_address(const struct cluster *cluster, struct node_id node)
{
    for (unsigned i = 0; i < cluster->nodes.count; i++) {
        if (cluster->nodes.peers[i].current && node_id_equal(cluster->nodes.peers[i].node, node)) {
            return cluster->nodes.peers[i].address;
        }
    }
    return NULL;
}

void cluster_node_is_back(const struct cluster *cluster, struct node_id node)
{
    for (unsigned i = 0; i < cluster->nodes.count; i++) {
        if (cluster->nodes.peers[i].client != NULL && node_id_equal(cluster->nodes.peers[i].node, node)) {
            rpc_client_peer_is_back(cluster->nodes.peers[i].client);
        }
    }
}

struct rpc_channel *cluster_node_channel(struct cluster *cluster, struct node_id node)
{
    struct rpc_channel *channel = NULL;
    (void)pthread_mutex_lock(&cluster->guard);
    for (unsigned i = 0; i < cluster->nodes.count; i++) {
        if (cluster->nodes.peers[i].current && node_id_equal(cluster->nodes.peers[i].node, node)) {
            channel = rpc_client_channel(cluster->nodes.peers[i].client);
        }
    }
    (void)pthread_mutex_unlock(&cluster->guard);
    return channel;
}

struct rpc_channel *cluster_node_reach(struct server *server, struct node_id node, struct slice address)
{
    struct cluster *cluster = server->cluster;
    const struct meta_node named = { .id = node, .address = address, .name = address };
    (void)pthread_mutex_lock(&cluster->guard);
    struct rpc_channel *channel = rpc_client_channel(peer_at(server, &named, false)->client);
    (void)pthread_mutex_unlock(&cluster->guard);
    return channel;
}

/* Under the guard. Nobody takes a call of a node that was removed. */
static void removed_bar(struct cluster *cluster, const struct meta_cluster_reply *map)
{
    struct node_id *removed = mem_alloc((map->node_count + 1) * sizeof(*removed));
    unsigned count = 0;
    for (uint32_t i = 0; i < map->node_count; i++) {
        if (map->nodes[i].state == META_NODE_REMOVED_FOR_EVER) {
            removed[count++] = map->nodes[i].id;
        }
    }
    if (cluster->port != NULL && !cluster->port_ended) {
        rpc_server_bar(cluster->port, removed, count);
    }
    mem_free(removed);
}

void cluster_nodes_take(void *data, const struct meta_cluster_reply *map)
{
    struct server *server = data;
    struct cluster *cluster = server->cluster;
    (void)pthread_mutex_lock(&cluster->guard);
    bool newest = map->revision >= cluster->nodes.revision;
    cluster->nodes.revision = newest ? map->revision : cluster->nodes.revision;
    for (uint32_t i = 0; newest && i < map->node_count; i++) {
        if (map->nodes[i].role == ROLE_STORAGE_NODE && map->nodes[i].state != META_NODE_REMOVED_FOR_EVER) {
            peer_follow(server, &map->nodes[i]);
        }
    }
    if (newest) {
        cluster->nodes.joined_count = map->node_count;
        removed_bar(cluster, map);
        removed_gateways_take(&cluster->removed, map);
    }
    (void)pthread_mutex_unlock(&cluster->guard);
    if (newest) {
        voter_links_map(server, map, true);
    }
}

void node_links_end(struct cluster *cluster)
{
    for (unsigned i = 0; i < cluster->nodes.count; i++) {
        wait_client_end(cluster->nodes.peers[i].client);
    }
}
