#include "gateway/data/cluster_map_rewrite.h"

#include "common/cluster/rewrite_rule.h"
#include "gateway/data/cluster_map_durability.h"
#include "gateway/data/cluster_map_parts.h"

#define SHORT_MARGIN_DIVISOR 20

static uint64_t shard_bytes_of(uint64_t stored_bytes, unsigned k)
{
    return (stored_bytes + k - 1) / k;
}

enum errc cluster_map_place_rewrite(struct cluster_map *map, const struct rewrite_wish *wish, struct cluster_map_placement *ret)
{
    const struct group_wish group = { wish->id, wish->k, wish->m, wish->width, wish->medium };
    const struct offer_terms terms = { .avoid = wish->avoid,
                                       .avoid_count = wish->avoid_count,
                                       .optional_bytes = wish->may_use_low_disks ? 0 : shard_bytes_of(wish->stored_bytes, wish->k),
                                       .counts_absent_disks = wish->counts_absent_disks };
    const enum errc rc = cluster_map_place_on_terms(map, &group, terms, ret);
    if (rc != ERRC_OK) {
        return rc;
    }
    /* Repair would widen a narrower scheme at once, onto the disks that were to be spared. */
    const bool evades_low_disks = !wish->may_use_low_disks && ret->smaller && ret->has_full_disks;
    if (ret->m < wish->m || evades_low_disks) {
        return ret->has_full_disks ? ERRC_NO_SPACE : ERRC_UNAVAILABLE;
    }
    return ERRC_OK;
}

enum errc cluster_map_place_move(struct cluster_map *map, const struct rewrite_wish *wish, struct cluster_map_placement *ret)
{
    const struct scheme class = { (uint8_t)(wish->width - wish->m), wish->m };
    const enum errc rc = cluster_map_place_rewrite(map, wish, ret);
    if (rc == ERRC_OK && ret->level < cluster_map_goal(map, class, wish->medium).wanted) {
        return ret->has_full_disks ? ERRC_NO_SPACE : ERRC_UNAVAILABLE;
    }
    return rc;
}

enum errc cluster_map_place_upgrade(struct cluster_map *map, const struct extent *extent, bool is_repair, struct cluster_map_placement *ret)
{
    const struct extent_upgrade to = extent->upgrade;
    const struct scheme scheme = { to.as_copies ? 1 : to.k, to.m };
    const bool frees_space =
        rewrite_shrinks(extent, extent->stored_bytes, scheme) && cluster_map_group_medium(map, extent->group) == to.medium;
    const struct rewrite_wish wish = { .id = extent->id,
                                       .k = scheme.k,
                                       .m = scheme.m,
                                       .width = (uint8_t)(to.k + to.m),
                                       .medium = to.medium,
                                       .stored_bytes = extent->stored_bytes,
                                       .may_use_low_disks = is_repair || frees_space };
    const enum errc rc = cluster_map_place_rewrite(map, &wish, ret);
    if (rc == ERRC_OK && ret->smaller) {
        return ret->has_full_disks ? ERRC_NO_SPACE : ERRC_UNAVAILABLE;
    }
    return rc;
}

/* NULL if the map has no such position. */
static const struct map_view_disk *disk_of(const struct map_view *view, const struct extent *extent, unsigned shard)
{
    const struct map_view_group *group = map_view_group(view, extent->group);
    return group != NULL && extent->position[shard] < group->disk_count ? &view->disks[group->disks[extent->position[shard]]] : NULL;
}

void cluster_map_rewrite_begins(struct cluster_map *map, const struct extent *extent, uint32_t shards)
{
    const uint64_t now_ns = env_now_ns(map->config.env);
    struct map_view *view = cluster_map_view(map);
    for (unsigned i = 0; i < (unsigned)extent->code.k + extent->code.m; i++) {
        const struct map_view_disk *disk = disk_of(view, extent, i);
        if (disk != NULL && (shards >> i & 1) != 0) {
            disk_health_claim(disk->health, shard_bytes_of(extent->stored_bytes, extent->code.k), now_ns);
        }
    }
    map_view_unref(view);
}

static bool side_read(const struct map_view *view, const struct extent *extent, struct rewrite_side *ret)
{
    *ret = (struct rewrite_side){ .extent = extent };
    for (unsigned i = 0; i < (unsigned)extent->code.k + extent->code.m; i++) {
        const struct map_view_disk *disk = disk_of(view, extent, i);
        if (disk == NULL) {
            return false;
        }
        ret->places[i] = disk->place;
        ret->removed |= (uint32_t)(disk->map_state == META_DISK_REMOVED) << i;
        ret->leaving |= (uint32_t)(disk->map_state != META_DISK_IN || disk->node_leaves) << i;
    }
    return true;
}

bool cluster_map_rewrite_is_safe(struct cluster_map *map, const struct extent *before, const struct extent *after, struct scheme class)
{
    if (rewrite_only_adds_shards(before, after)) {
        return true;
    }
    struct rewrite_case rewrite = { .class = class, .counts_machines = cluster_map_counts_machines(map) };
    struct map_view *view = cluster_map_view(map);
    const bool is_known = side_read(view, before, &rewrite.before) && side_read(view, after, &rewrite.after);
    map_view_unref(view);
    return is_known && rewrite_is_safe(&rewrite);
}

bool cluster_map_is_short_of_space(struct cluster_map *map)
{
    struct map_view *view = cluster_map_view(map);
    bool is_short = false;
    for (unsigned i = 0; i < view->disk_count && !is_short; i++) {
        const struct disk_health *health = view->disks[i].health;
        is_short = cluster_map_disk_belongs(&view->disks[i]) &&
                   disk_health_is_low(health, atomic_load(&health->total_bytes) / SHORT_MARGIN_DIVISOR);
    }
    map_view_unref(view);
    return is_short;
}
