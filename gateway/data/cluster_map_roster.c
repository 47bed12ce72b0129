#include "gateway/data/cluster_map_roster.h"

#include "common/base/mem.h"
#include "gateway/data/cluster_map_parts.h"

#include <sys/param.h>

static bool is_leaving(const struct map_view_disk *disk)
{
    return disk->map_state != META_DISK_IN || disk->node_leaves;
}

static enum roster_standing standing_of(const struct map_view_disk *disk, uint64_t now_ns)
{
    if (is_leaving(disk)) {
        return ROSTER_LEAVING;
    }
    if (!disk->node_takes) {
        return ROSTER_READ_ONLY;
    }
    if (disk_health_is_full(disk->health, now_ns)) {
        return ROSTER_FULL;
    }
    return cluster_map_disk_takes(disk, now_ns) && cluster_map_link_condition(disk->link) == LINK_GOOD ? ROSTER_GOOD : ROSTER_DOUBTFUL;
}

static struct scheme strongest_of(const struct map_view *view)
{
    struct scheme strongest = { 0, 0 };
    for (unsigned i = 0; i < view->class_count; i++) {
        const struct map_view_class *class = &view->classes[i];
        if (class->k > 0 && (strongest.k == 0 || class->k < strongest.k)) {
            strongest.k = class->k;
        }
        strongest.m = MAX(strongest.m, class->m);
    }
    return strongest;
}

struct map_roster cluster_map_roster(struct cluster_map *map)
{
    const uint64_t now_ns = env_now_ns(map->config.env);
    struct map_view *view = cluster_map_view(map);
    struct map_roster roster = { .disks = mem_alloc((view->disk_count + 1) * sizeof(*roster.disks)), .strongest = strongest_of(view) };
    for (unsigned i = 0; i < view->disk_count; i++) {
        const struct map_view_disk *disk = &view->disks[i];
        struct rpc_channel *channel = disk_health_serves(disk->health) ? cluster_map_disk_channel(map, disk) : NULL;
        if (!disk->in_map || disk->map_state == META_DISK_REMOVED || (channel == NULL && is_leaving(disk))) {
            continue;
        }
        roster.disks[roster.count++] =
            (struct roster_disk){ disk->id, channel, disk->place, channel != NULL ? standing_of(disk, now_ns) : ROSTER_OFFLINE };
        roster.capacity_bytes += disk->bytes;
    }
    map_view_unref(view);
    return roster;
}
