#include "server/cluster/safety/machine_count.h"

#include "common/base/mem.h"
#include "server/cluster/roles/server_node.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* Each includes those before it. A node has the best of its disks. */
enum disk_use { USE_NONE, USE_IN_LAYOUT, USE_IN_SERVICE, USE_WITH_SPACE };

static enum disk_use use_of(struct server *server, const struct meta_disk *disk, uint8_t node_state)
{
    const bool node_stays = node_state == META_NODE_IN || node_state == META_NODE_MAINTENANCE;
    if (!node_stays || (disk->state != META_DISK_IN && disk->state != META_DISK_OUT)) {
        return USE_NONE;
    }
    if (node_state != META_NODE_IN || disk->state != META_DISK_IN || !server_disk_serves(server, disk->id)) {
        return USE_IN_LAYOUT;
    }
    return server_disk_state(server, disk->id) == DISK_ONLINE ? USE_WITH_SPACE : USE_IN_SERVICE;
}

/* In its zone. */
static bool is_first_with_space(const struct meta_cluster_reply *map, const enum disk_use *uses, uint32_t index)
{
    for (uint32_t i = 0; i < index; i++) {
        if (uses[i] >= USE_WITH_SPACE && slice_equal(map->nodes[i].zone, map->nodes[index].zone)) {
            return false;
        }
    }
    return true;
}

struct machine_count machine_count_of(struct server *server, const struct meta_cluster_reply *map, uint8_t medium,
                                      const struct node_choice *without)
{
    struct machine_count count = { .in_layout = 0 };
    enum disk_use *best = mem_zalloc((map->node_count + 1) * sizeof(*best));
    for (uint32_t i = 0; i < map->disk_count; i++) {
        const struct meta_node *node = meta_cluster_node(map, map->disks[i].node);
        if (node != NULL && medium_fits(medium, map->disks[i].medium)) {
            const bool stops = node_is_chosen(without, node) && node->state == META_NODE_IN;
            const enum disk_use use = use_of(server, &map->disks[i], stops ? META_NODE_MAINTENANCE : node->state);
            best[node - map->nodes] = MAX(best[node - map->nodes], use);
            count.disks_with_space += use == USE_WITH_SPACE;
            count.has_full_disk |= use == USE_IN_SERVICE;
        }
    }
    for (uint32_t i = 0; i < map->node_count; i++) {
        count.in_layout += best[i] >= USE_IN_LAYOUT;
        count.in_service += best[i] >= USE_IN_SERVICE;
        count.with_space += best[i] >= USE_WITH_SPACE;
        count.zones_with_space += best[i] >= USE_WITH_SPACE && is_first_with_space(map, best, i);
    }
    mem_free(best);
    return count;
}

bool machines_have_zones(const struct meta_cluster_reply *map)
{
    const struct meta_node *last = NULL;
    for (uint32_t i = 0; i < map->node_count; i++) {
        if (!machine_is_storage_node(&map->nodes[i])) {
            continue;
        }
        if (last != NULL && !slice_equal(last->zone, map->nodes[i].zone)) {
            return true;
        }
        last = &map->nodes[i];
    }
    return false;
}

struct slice machine_host(const struct meta_node *node)
{
    const uint8_t *colon = node->address.len > 0 ? memrchr(node->address.data, ':', node->address.len) : NULL;
    return colon != NULL ? slice_of(node->address.data, (size_t)(colon - node->address.data)) : node->address;
}

static int host_compare(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

unsigned machine_most_nodes(const struct meta_cluster_reply *map)
{
    struct slice *hosts = mem_alloc((map->node_count + 1) * sizeof(*hosts));
    unsigned count = 0, most = 1;
    for (uint32_t i = 0; i < map->node_count; i++) {
        if (machine_is_storage_node(&map->nodes[i])) {
            hosts[count++] = machine_host(&map->nodes[i]);
        }
    }
    qsort(hosts, count, sizeof(*hosts), host_compare);
    for (unsigned i = 1, alike = 1; i < count; i++) {
        alike = slice_equal(hosts[i], hosts[i - 1]) ? alike + 1 : 1;
        most = MAX(most, alike);
    }
    mem_free(hosts);
    return most;
}
