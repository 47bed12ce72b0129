#include "gateway/data/cluster_map_durability.h"

#include "gateway/data/cluster_map_parts.h"

void cluster_map_set_rule(struct cluster_map *map, enum durability rule)
{
    if (atomic_exchange(&map->rule, rule) != rule) {
        atomic_fetch_add(&map->health, 1); /* weights and the repair walk follow it */
    }
}

enum durability cluster_map_rule(struct cluster_map *map)
{
    return atomic_load(&map->rule);
}

/* Only the leader's word counts. What this process cannot reach may be well, and this process cut off. */
static bool node_is_in_service(const struct map_view *view, struct node_id node)
{
    for (const struct map_view_disk *disk = map_view_first_of_node(view, node); disk != NULL; disk = map_view_next_of_node(view, disk)) {
        if (cluster_map_disk_belongs(disk)) {
            return true;
        }
    }
    return false;
}

struct durability_goal cluster_map_class_goal(struct cluster_map *map, const struct map_view *view, const struct map_view_class *class)
{
    if (class == NULL) {
        return durability_goal_of(DURABILITY_DISK, DURABILITY_DISK, false);
    }
    const struct map_view_pair *pair = &view->pair;
    const bool is_lone_node = pair->is_all && !(node_is_in_service(view, pair->nodes[0]) && node_is_in_service(view, pair->nodes[1]));
    return durability_goal_of(cluster_map_rule(map), class->of_layout, is_lone_node);
}

struct durability_goal cluster_map_group_goal(struct cluster_map *map, const struct map_view *view, const struct map_view_group *group)
{
    return cluster_map_class_goal(map, view, map_view_class(view, group->class_k, group->class_m, group->medium));
}

struct durability_goal cluster_map_goal(struct cluster_map *map, struct scheme class, uint8_t medium)
{
    struct map_view *view = cluster_map_view(map);
    const struct durability_goal goal = cluster_map_class_goal(map, view, map_view_class(view, class.k, class.m, medium));
    map_view_unref(view);
    return goal;
}

uint64_t extent_positions(const struct extent *extent, uint32_t shards, unsigned disk_count)
{
    uint64_t positions = 0;
    for (unsigned i = 0; i < (unsigned)extent->code.k + extent->code.m; i++) {
        if ((shards >> i & 1) != 0 && extent->position[i] < disk_count) {
            positions |= UINT64_C(1) << extent->position[i];
        }
    }
    return positions;
}

bool extent_is_crowded(const struct extent *extent, const struct spread_place *places, unsigned disk_count, struct durability_goal goal)
{
    const struct scheme scheme = { extent->code.k, extent->code.m };
    return goal.kept >= DURABILITY_NODE && durability_of(places, extent_positions(extent, UINT32_MAX, disk_count), scheme) < goal.kept;
}

enum durability cluster_map_durability(struct cluster_map *map, const struct extent *extent, const struct cluster_map_shard *where,
                                       uint32_t shards)
{
    struct spread_place places[CODE_SHARDS_MAX];
    uint64_t present = 0;
    struct map_view *view = cluster_map_view(map);
    const struct map_view_group *group = map_view_group(view, extent->group);
    for (unsigned i = 0; group != NULL && i < (unsigned)extent->code.k + extent->code.m; i++) {
        if ((shards >> i & 1) == 0 || extent->position[i] >= group->disk_count) {
            continue;
        }
        const struct map_view_disk *disk = &view->disks[group->disks[extent->position[i]]];
        places[i] = disk->place;
        present |= (uint64_t)disk_id_equal(disk->id, where[i].disk) << i;
    }
    map_view_unref(view);
    return durability_of(places, present, (struct scheme){ extent->code.k, extent->code.m });
}

static void site_fill(struct cluster_map *map, const struct map_view *view, const struct map_view_group *group, struct group_site *ret)
{
    const struct offer_terms terms = { .view = view, .now_ns = env_now_ns(map->config.env) };
    const struct group_offer offer = group_offer_read(&terms, group, UINT64_MAX);
    *ret = (struct group_site){
        .disk_count = group->disk_count,
        .primary = group->primary,
        .usable = offer.usable,
        .full = offer.full,
        .expected = offer.away,
        .goal = cluster_map_group_goal(map, view, group),
        .counts_machines = cluster_map_counts_machines(map),
    };
    map_view_places(view, group, ret->places);
    for (unsigned i = 0; i < group->disk_count; i++) {
        const struct map_view_disk *disk = &view->disks[group->disks[i]];
        const bool stays = disk->in_map && disk->map_state == META_DISK_IN && !disk->node_leaves;
        ret->expected |= (uint64_t)(stays && !cluster_map_disk_belongs(disk)) << i;
        ret->roomy |= offer.usable & (uint64_t)!disk_health_is_low(disk->health, disk_health_claimed_bytes(disk->health, terms.now_ns))
                                         << i;
    }
}

bool cluster_map_site(struct cluster_map *map, uint32_t id, struct group_site *ret)
{
    struct map_view *view = cluster_map_view(map);
    const struct map_view_group *group = map_view_group(view, id);
    const bool is_known = group != NULL;
    if (is_known) {
        site_fill(map, view, group, ret);
    }
    map_view_unref(view);
    return is_known;
}
