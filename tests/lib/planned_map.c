#include "tests/lib/planned_map.h"

#include "common/base/cluster_size.h"
#include "common/base/mem.h"

struct layout_world planned_map_world(unsigned nodes, unsigned disks_each, uint8_t k, uint8_t m)
{
    struct layout_world world = { .class = { .k = k, .m = m }, .level = LEVEL_LARGE, .zones = 3 };
    layout_world_nodes_add(&world, nodes, disks_each, LAYOUT_WORLD_DISK_BYTES);
    layout_world_plan(&world);
    return world;
}

struct meta_disk planned_map_disk(const struct layout_world *world, unsigned index)
{
    const struct layout_disk *disk = &world->disks[index];
    return (struct meta_disk){ .id = disk->id,
                               .node = disk->node,
                               .state = META_DISK_IN,
                               .bytes = disk->bytes,
                               .medium = disk->medium,
                               .path = slice_str("/srv/cairn/disk00"),
                               .zone = disk->zone,
                               .rack = disk->rack };
}

struct meta_group planned_map_group(const struct layout_world *world, unsigned index)
{
    const struct layout_group *from = &world->groups.at[index];
    struct meta_group group = { .id = from->id,
                                .disk_count = from->count,
                                .writable = true,
                                .class_k = from->class_k,
                                .class_m = from->class_m,
                                .medium = from->medium,
                                .primary = from->primary };
    for (unsigned i = 0; i < from->count; i++) {
        group.disks[i] = world->disks[from->disks[i]].id;
    }
    return group;
}

void planned_map_install(const struct layout_world *world, struct cluster_map *map)
{
    struct meta_cluster_reply reply = { .revision = cluster_map_revision(map) + 1 };
    reply.disks = mem_alloc(world->disk_count * sizeof(*reply.disks));
    reply.groups = mem_alloc(world->groups.count * sizeof(*reply.groups));
    for (; reply.disk_count < world->disk_count; reply.disk_count++) {
        reply.disks[reply.disk_count] = planned_map_disk(world, reply.disk_count);
    }
    for (; reply.group_count < world->groups.count; reply.group_count++) {
        reply.groups[reply.group_count] = planned_map_group(world, reply.group_count);
    }
    cluster_map_install(map, &reply);
    mem_free(reply.disks);
    mem_free(reply.groups);
}
