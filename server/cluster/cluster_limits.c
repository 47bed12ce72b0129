#include "server/cluster/cluster_limits.h"

#include "server/cluster/cluster.h"
#include "server/server.h"

#define UNTIL_UPGRADED " until all its processes are upgraded"

static bool may_be_large(struct server *server)
{
    return voter_level(server->voter) >= LEVEL_LARGE;
}

unsigned cluster_limits_processes_max(struct server *server)
{
    return may_be_large(server) ? CLUSTER_PROCESSES_MAX : SMALL_CLUSTER_PROCESSES_MAX;
}

enum errc cluster_limits_disks(struct server *server, const struct meta_cluster_reply *map, unsigned added, struct error *e)
{
    const unsigned level = voter_level(server->voter);
    const unsigned used_max = cluster_size_disks_max(level);
    const unsigned named_max = level >= LEVEL_LARGE ? CLUSTER_NAMED_DISKS_MAX : SMALL_CLUSTER_NAMED_DISKS_MAX;
    if (map->disk_count + added <= used_max) {
        return ERRC_OK;
    }
    unsigned used = 0;
    unsigned named = 0;
    for (uint32_t i = 0; i < map->disk_count; i++) {
        used += map->disks[i].state != META_DISK_REMOVED ? 1 : 0;
        named += meta_disk_is_past(map, &map->disks[i]) ? 0 : 1;
    }
    if (used + added > used_max) {
        return error_set(e, ERRC_LIMIT, "a cluster can have at most %u disks%s", used_max, level >= LEVEL_LARGE ? "" : UNTIL_UPGRADED);
    }
    if (named + added > named_max) {
        return error_set(e, ERRC_LIMIT, "placement groups can name at most %u disks, removed ones included", named_max);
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

static enum errc small_cluster_room(struct server *server, struct error *e)
{
    if (cluster_running_count(server, ROLE_STORAGE_NODE) + cluster_running_count(server, ROLE_GATEWAY) < SMALL_CLUSTER_PROCESSES_MAX) {
        return ERRC_OK;
    }
    return error_set(e, ERRC_LIMIT, "a cluster can have at most %d running storage nodes and gateways" UNTIL_UPGRADED,
                     SMALL_CLUSTER_PROCESSES_MAX);
}

enum errc cluster_limits_room(struct server *server, uint8_t role, struct error *e)
{
    if (!may_be_large(server)) {
        return small_cluster_room(server, e);
    }
    if (role == ROLE_GATEWAY && cluster_running_count(server, role) >= CLUSTER_RUNNING_GATEWAYS_MAX) {
        return error_set(e, ERRC_LIMIT, "a cluster can have at most %d running gateways", CLUSTER_RUNNING_GATEWAYS_MAX);
    }
    (void)pthread_mutex_lock(&server->cluster->guard);
    const unsigned storage_count = server->cluster->nodes.storage_count;
    (void)pthread_mutex_unlock(&server->cluster->guard);
    if (role == ROLE_STORAGE_NODE && storage_count >= CLUSTER_NODES_MAX) {
        return error_set(e, ERRC_LIMIT, "a cluster can have at most %d storage nodes", CLUSTER_NODES_MAX);
    }
    return ERRC_OK;
}

enum errc cluster_limits_join(struct server *server, const struct cluster_join *join, struct error *e)
{
    struct voter_book book;
    (void)pthread_mutex_lock(&server->cluster->guard);
    const unsigned joined = server->cluster->nodes.joined_count;
    const bool is_repeated = cluster_peer_address(server->cluster, join->node) != NULL; /* the first answer was lost */
    (void)pthread_mutex_unlock(&server->cluster->guard);
    /* Gateways are what comes and goes. The others may use the slack, so that a lost node or voter can still be replaced. */
    if (join->role == ROLE_GATEWAY && joined >= CLUSTER_JOINED_MAX) {
        return error_set(e, ERRC_LIMIT,
                         "the cluster map has its limit of %d processes: stopped gateways leave it after their certificates have expired",
                         CLUSTER_JOINED_MAX);
    }
    if (join->role != ROLE_METADATA) {
        return is_repeated ? ERRC_OK : cluster_limits_room(server, join->role, e);
    }
    voter_links_book(server, &book);
    if (book.count >= METADATA_VOTERS_MAX && voter_book_address(&book, join->node) == NULL) {
        return error_set(e, ERRC_LIMIT, "a cluster can have at most %d voters and standbys", METADATA_VOTERS_MAX);
    }
    return ERRC_OK;
}

unsigned cluster_unknown_disk_count(struct server *server, const struct meta_cluster_reply *map)
{
    struct disk_reports heard;
    unsigned unknown = 0;
    if (server->cluster == NULL) { /* a single server registers all of its disks when it starts */
        return 0;
    }
    cluster_disk_reports(server, &heard);
    for (uint32_t i = 0; i < heard.table.count; i++) {
        const struct node_disk_status_entry *entry = id_table_at(&heard.table, i);
        const bool has_shards = (entry->state == DISK_ONLINE || entry->state == DISK_FULL) && entry->shard_count > 0;
        unknown += has_shards && meta_cluster_disk(map, entry->disk) == NULL ? 1 : 0;
    }
    disk_reports_free(&heard);
    return cluster_limits_disks(server, map, 1, NULL) == ERRC_OK ? unknown : 0;
}
