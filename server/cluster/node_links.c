/* Clients to the storage nodes, made from the map. */
#include "server/cluster/node_links.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/cluster/cluster.h"
#include "server/cluster/roles/server_disks.h"
#include "server/cluster/safety/machine_count.h"

#include <stdio.h>
#include <string.h>

static struct cluster_peer *peer_find(const struct cluster *cluster, struct node_id node)
{
    return id_table_find(&cluster->nodes.peers, node.bytes);
}

static struct cluster_peer *peer_add(struct server *server, const struct meta_node *node)
{
    struct cluster *cluster = server->cluster;
    struct loop *loop = cluster->node_loops[cluster->nodes.peers.count % cluster->node_loop_count];
    struct cluster_peer *peer = id_table_put(&cluster->nodes.peers, node->id.bytes, sizeof(*peer));
    (void)snprintf(peer->address, sizeof(peer->address), "%.*s", (int)node->address.len, (const char *)node->address.data);
    const struct rpc_client_config config = {
        .env = server->env,
        .loop = loop,
        .tls = cluster->tls,
        .address = peer->address,
        .cluster = cluster->identity.cluster,
        .self = cluster->identity.node,
        .role = ROLE_STORAGE_NODE,
        .node = node->id,
        .bytes_max = server_uploads_bytes_max(),
        .shares_memory = server->options.command == SERVER_GATEWAY,
        .allows_own_links = server->options.command == SERVER_GATEWAY,
    };
    peer->client = rpc_client_create(&config);
    return peer;
}

/* The map's address takes precedence over one that a repair order names. */
static struct cluster_peer *peer_at(struct server *server, const struct meta_node *node, bool is_from_map)
{
    struct cluster_peer *peer = peer_find(server->cluster, node->id);
    if (peer == NULL) {
        return peer_add(server, node);
    }
    if ((is_from_map || !peer->current) && !slice_equal_str(node->address, peer->address)) {
        (void)snprintf(peer->address, sizeof(peer->address), "%.*s", (int)node->address.len, (const char *)node->address.data);
        rpc_client_move(peer->client, peer->address);
    }
    return peer;
}

/* The node is reached where the map has it. */
static void peer_follow(struct server *server, const struct meta_node *node, bool has_zones)
{
    struct cluster_peer *peer = peer_at(server, node, true);
    peer->current = true;
    cluster_map_set_node(server->map, node->id, rpc_client_channel(peer->client));
    cluster_map_set_node_near(server->map, node->id, has_zones && node->zone.len > 0 && slice_equal_str(node->zone, server->options.zone));
}

const char *cluster_peer_address(const struct cluster *cluster, struct node_id node)
{
    const struct cluster_peer *peer = peer_find(cluster, node);
    return peer != NULL && peer->current ? peer->address : NULL;
}

void cluster_link_address(struct cluster *cluster, struct node_id node, char ret_address[CLUSTER_ADDRESS_BYTES_MAX + 1])
{
    (void)pthread_mutex_lock(&cluster->guard);
    const struct cluster_peer *peer = peer_find(cluster, node);
    const char *address = peer != NULL ? peer->address : voter_book_address(&cluster->identity.book, node);
    (void)snprintf(ret_address, CLUSTER_ADDRESS_BYTES_MAX + 1, "%s", address != NULL ? address : "");
    (void)pthread_mutex_unlock(&cluster->guard);
}

void cluster_node_is_back(const struct cluster *cluster, struct node_id node)
{
    const struct cluster_peer *peer = peer_find(cluster, node);
    if (peer != NULL && peer->client != NULL) {
        rpc_client_peer_is_back(peer->client);
    }
}

struct rpc_channel *cluster_node_channel(struct cluster *cluster, struct node_id node)
{
    (void)pthread_mutex_lock(&cluster->guard);
    const struct cluster_peer *peer = peer_find(cluster, node);
    struct rpc_channel *channel = peer != NULL && peer->current ? rpc_client_channel(peer->client) : NULL;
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

void cluster_nodes_rewind(void *data)
{
    struct server *server = data;
    (void)pthread_mutex_lock(&server->cluster->guard);
    server->cluster->nodes.revision = 0;
    (void)pthread_mutex_unlock(&server->cluster->guard);
}

void cluster_nodes_take(void *data, const struct meta_cluster_reply *map)
{
    struct server *server = data;
    struct cluster *cluster = server->cluster;
    (void)pthread_mutex_lock(&cluster->guard);
    bool newest = map->revision >= cluster->nodes.revision;
    cluster->nodes.revision = newest ? map->revision : cluster->nodes.revision;
    const bool has_zones = machines_have_zones(map);
    unsigned storage_count = 0;
    for (uint32_t i = 0; newest && i < map->node_count; i++) {
        if (map->nodes[i].role == ROLE_STORAGE_NODE && map->nodes[i].state != META_NODE_REMOVED_FOR_EVER) {
            peer_follow(server, &map->nodes[i], has_zones);
            storage_count++;
        }
    }
    if (newest) {
        cluster->nodes.storage_count = storage_count;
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
    for (unsigned i = 0; i < cluster->nodes.peers.count; i++) {
        const struct cluster_peer *peer = id_table_at(&cluster->nodes.peers, i);
        wait_client_end(peer->client);
    }
}

void node_links_free(struct cluster *cluster)
{
    id_table_free(&cluster->nodes.peers);
}
