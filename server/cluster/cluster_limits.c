#include "server/cluster/cluster_limits.h"

#include "common/base/mem.h"
#include "server/cluster/cluster.h"
#include "server/server.h"

enum errc cluster_limits_disks(const struct meta_cluster_reply *map, unsigned added, struct error *e)
{
    unsigned used = 0;
    unsigned named = 0;
    for (uint32_t i = 0; i < map->disk_count; i++) {
        used += map->disks[i].state != META_DISK_REMOVED ? 1 : 0;
        named += meta_disk_is_past(map, &map->disks[i]) ? 0 : 1;
    }
    if (used + added > CLUSTER_DISKS_MAX) {
        return error_set(e, ERRC_LIMIT, "a cluster can have at most %d disks", CLUSTER_DISKS_MAX);
    }
    if (named + added > NODE_DISKS_MAX) {
        return error_set(e, ERRC_LIMIT, "placement groups can name at most %d disks, removed ones included", NODE_DISKS_MAX);
    }
    return ERRC_OK;
}

struct census {
    uint64_t now_ns;
    uint8_t role;
    unsigned count;
};

static void on_heard(void *data, const struct cluster_heard *heard)
{
    struct census *census = data;
    census->count += heard->role == census->role && heard->at_ns + CLUSTER_SILENT_NS > census->now_ns ? 1 : 0;
}

unsigned cluster_running_count(struct server *server, uint8_t role)
{
    struct census census = { .now_ns = env_now_ns(server->env), .role = role };
    cluster_hearing_walk(server->cluster, on_heard, &census);
    return census.count;
}

static enum errc cluster_limits_process(struct server *server, struct error *e)
{
    if (cluster_running_count(server, ROLE_STORAGE_NODE) + cluster_running_count(server, ROLE_GATEWAY) < CLUSTER_NODES_MAX) {
        return ERRC_OK;
    }
    return error_set(e, ERRC_LIMIT, "a cluster can have at most %d running storage nodes and gateways", CLUSTER_NODES_MAX);
}

enum errc cluster_limits_join(struct server *server, const struct cluster_join *join, struct error *e)
{
    struct voter_book book;
    (void)pthread_mutex_lock(&server->cluster->guard);
    const unsigned joined = server->cluster->nodes.joined_count;
    (void)pthread_mutex_unlock(&server->cluster->guard);
    /* Gateways are what comes and goes. The others may use the slack, so that a lost node or voter can still be replaced. */
    if (join->role == ROLE_GATEWAY && joined >= CLUSTER_JOINED_MAX) {
        return error_set(e, ERRC_LIMIT, "at most %d processes can join a cluster, removed ones included", CLUSTER_JOINED_MAX);
    }
    if (join->role != ROLE_METADATA) {
        return cluster_limits_process(server, e);
    }
    voter_links_book(server, &book);
    if (book.count >= METADATA_VOTERS_MAX && voter_book_address(&book, join->node) == NULL) {
        return error_set(e, ERRC_LIMIT, "a cluster can have at most %d voters and standbys", METADATA_VOTERS_MAX);
    }
    return ERRC_OK;
}

unsigned cluster_unknown_disk_count(struct server *server, const struct meta_cluster_reply *map)
{
    struct node_disk_status_reply *heard = mem_zalloc(sizeof(*heard));
    struct enc texts = ENC_INIT;
    unsigned unknown = 0;
    cluster_disks(server, heard, &texts);
    for (uint32_t i = 0; i < heard->count; i++) {
        const struct node_disk_status_entry *entry = &heard->entries[i];
        const bool has_shards = (entry->state == DISK_ONLINE || entry->state == DISK_FULL) && entry->shard_count > 0;
        unknown += has_shards && meta_cluster_disk(map, entry->disk) == NULL ? 1 : 0;
    }
    enc_free(&texts);
    mem_free(heard);
    return cluster_limits_disks(map, 1, NULL) == ERRC_OK ? unknown : 0;
}
