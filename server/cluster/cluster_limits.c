#include "server/cluster/cluster_limits.h"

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

enum errc cluster_limits_process(struct server *server, struct error *e)
{
    if (cluster_running_count(server, ROLE_STORAGE_NODE) + cluster_running_count(server, ROLE_GATEWAY) < CLUSTER_NODES_MAX) {
        return ERRC_OK;
    }
    return error_set(e, ERRC_LIMIT, "a cluster can have at most %d running storage nodes and gateways", CLUSTER_NODES_MAX);
}
