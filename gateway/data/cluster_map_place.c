/* Which disks get the shards of new extents and of those that are mended, and which stored shards should stand elsewhere. */
#include "common/base/assert.h"
#include "common/cluster/placement.h"
#include "gateway/data/cluster_map_parts.h"

/* Positions of the group that can be written now. */
static uint64_t group_usable(struct cluster_map *map, const struct map_view *view, const struct map_view_group *group)
{
    const struct offer_terms terms = { .view = view, .now_ns = env_now_ns(map->config.env) };
    return group_offer_read(&terms, group, UINT64_MAX).usable;
}

bool cluster_map_has_class(struct cluster_map *map, uint8_t k, uint8_t m, uint8_t medium)
{
    struct map_view *view = cluster_map_view(map);
    const bool has = map_view_class(view, k, m, medium) != NULL || map_view_class(view, 0, 0, medium) != NULL;
    map_view_unref(view);
    return has;
}

/* m: of what is placed, for a group that takes every class. */
static struct placement_view view_of(const struct map_view_group *group, uint8_t m, const struct spread_place *places)
{
    return (struct placement_view){ group->disk_count, group->class_k > 0 ? group->class_m : m, group->primary, places };
}

static void positions_choose(const struct offer_terms *terms, const struct group_choice *choice, const struct group_wish *wish,
                             struct cluster_map_placement *placed, uint8_t positions[CODE_SHARDS_MAX])
{
    const struct map_view_group *group = choice->group;
    const enum durability level = terms->goal.wanted - choice->offer.shortfall;
    const bool has_primaries = choice->offer.usable == group->primary && group->of_primaries >= level;
    struct scheme scheme = { wish->k, wish->m };
    struct spread_place places[GROUP_DISKS_MAX];
    struct placement_view view = view_of(group, wish->m, NULL);
    view.places = places; /* filled below if needed; as an argument, gcc -O0 would warn about it */
    if (has_primaries && scheme.k + scheme.m == __builtin_popcountll(group->primary)) { /* spares and domains play no part */
        placement_spread(wish->id, &view, group->primary, (unsigned)scheme.k + scheme.m, positions);
    } else {
        const uint64_t usable = choice->offer.usable | (has_primaries ? group_offer_read(terms, group, ~group->primary).usable : 0);
        map_view_places(terms->view, group, places);
        const enum errc rc = placement_fit(wish->id, view, usable, level, scheme, &scheme, positions);
        ASSERT(rc == ERRC_OK); /* the group was chosen for its width */
        view.m = scheme.m;
        placed->crowded = !has_primaries && placement_crowded(&view, positions, (unsigned)scheme.k + scheme.m) != 0;
    }
    placed->level = (uint8_t)level;
    placed->k = scheme.k;
    placed->m = scheme.m;
}

/* The node of an avoided disk, unless the disk was only busy or full. */
static const struct node_id *failed_node(const struct offer_terms *terms, unsigned avoided)
{
    const struct map_view_disk *disk = map_view_disk(terms->view, terms->avoid[avoided]);
    return disk != NULL && !disk_health_is_readable(disk->health, terms->now_ns) ? &disk->node : NULL;
}

/* The leader reports a dead node only after seconds. Until then, a write would use up its attempts on that node's other disks. */
static const struct node_id *node_that_failed_twice(const struct offer_terms *terms)
{
    for (unsigned i = 1; i < terms->avoid_count; i++) {
        const struct node_id *node = failed_node(terms, i);
        for (unsigned earlier = 0; node != NULL && earlier < i; earlier++) {
            const struct node_id *other = failed_node(terms, earlier);
            if (other != NULL && node_id_equal(*node, *other)) {
                return node;
            }
        }
    }
    return NULL;
}

/* Relaxes the terms step by step. Slow nodes and disks are avoided if that costs nothing, and failing nodes unless the write would be
 * refused. */
static enum errc terms_choose(struct cluster_map *map, struct map_view *view, struct offer_terms *terms, const struct group_wish *wish,
                              struct group_choice *ret)
{
    const struct map_view_class *class = map_view_class(view, (unsigned)wish->width - wish->m, wish->m, wish->medium);
    terms->goal = cluster_map_class_goal(map, view, class);
    terms->avoid_node = node_that_failed_twice(terms);
    if (atomic_load(&map->watched_links) > 0 || terms->now_ns < atomic_load(&map->avoids_disks_until_ns)) {
        terms->avoid_links = LINK_SLOW;
        if (cluster_map_choose(map, view, terms, wish, ret) == ERRC_OK && ret->offer.shortfall == 0 &&
            ret->offer.width >= (unsigned)wish->k + wish->m) {
            return ERRC_OK;
        }
        terms->avoid_links = LINK_PROBATION;
    }
    const enum errc rc = cluster_map_choose(map, view, terms, wish, ret);
    if (rc == ERRC_OK || (terms->avoid_node == NULL && terms->avoid_links == LINK_GOOD)) {
        return rc;
    }
    terms->avoid_node = NULL; /* its other disks may be the only chance, as in a single server */
    terms->avoid_links = LINK_STALLED;
    if (cluster_map_choose(map, view, terms, wish, ret) == ERRC_OK) {
        return ERRC_OK;
    }
    terms->avoid_links = LINK_GOOD;
    return cluster_map_choose(map, view, terms, wish, ret);
}

enum errc cluster_map_place_on_terms(struct cluster_map *map, const struct group_wish *wish, struct offer_terms terms,
                                     struct cluster_map_placement *ret)
{
    struct group_choice choice;
    struct cluster_map_placement placed = { .crowded = false };
    cluster_map_links_watch(map);
    struct map_view *view = cluster_map_view(map);
    terms.view = view;
    terms.now_ns = env_now_ns(map->config.env);
    terms.m = wish->m;
    const enum errc rc = terms_choose(map, view, &terms, wish, &choice);
    if (rc == ERRC_OK) {
        uint8_t positions[CODE_SHARDS_MAX];
        positions_choose(&terms, &choice, wish, &placed, positions);
        placed.group = choice.group->id;
        placed.revision = view->revision;
        placed.smaller = placed.k != wish->k || placed.m != wish->m;
        placed.has_full_disks = choice.offer.full != 0;
        for (unsigned i = 0; i < (unsigned)placed.k + placed.m; i++) {
            cluster_map_shard_fill(map, view, choice.group, positions[i], terms.now_ns, &placed.shards[i]);
        }
        *ret = placed;
    }
    map_view_unref(view);
    return rc;
}

enum errc cluster_map_place(struct cluster_map *map, struct extent_id id, uint8_t k, uint8_t m, uint8_t width, uint8_t medium,
                            const struct disk_id *avoid, unsigned avoid_count, struct cluster_map_placement *ret)
{
    const struct group_wish wish = { id, k, m, width, medium };
    return cluster_map_place_on_terms(map, &wish, (struct offer_terms){ .avoid = avoid, .avoid_count = avoid_count }, ret);
}

uint64_t cluster_map_revision_of(struct cluster_map *map, const struct extent *extent, const struct cluster_map_shard *shards,
                                 uint64_t placed_by)
{
    struct map_view *view = cluster_map_view(map);
    const struct map_view_group *group = map_view_group(view, extent->group);
    bool same = group != NULL;
    for (unsigned i = 0; same && i < (unsigned)extent->code.k + extent->code.m; i++) {
        uint8_t position = extent->position[i];
        same = position < group->disk_count && disk_id_equal(view->disks[group->disks[position]].id, shards[i].disk);
    }
    uint64_t revision = same ? view->revision : placed_by;
    map_view_unref(view);
    return revision;
}

/* Shards that stay hold their positions; the others get their own back or new ones. */
static void mend(const struct map_view_group *group, const struct spread_place *places, uint64_t usable, const struct extent *extent,
                 uint32_t shards, uint32_t *ret_moved, uint8_t ret_positions[CODE_SHARDS_MAX])
{
    struct placement_view view = view_of(group, extent->code.m, places);
    uint8_t found[CODE_SHARDS_MAX];
    uint32_t moving = 0;
    uint64_t held = 0;
    *ret_moved = 0;
    for (unsigned i = 0; i < (unsigned)extent->code.k + extent->code.m; i++) {
        uint64_t own = UINT64_C(1) << extent->position[i];
        bool back = (usable & own) != 0 && ((group->primary & own) != 0 || (extent->missing >> i & 1) != 0);
        if ((shards >> i & 1) != 0 && !back) {
            moving |= 1u << i;
            continue;
        }
        held |= own;
        if ((shards >> i & 1) != 0) {
            ret_positions[i] = extent->position[i];
            *ret_moved |= 1u << i;
        }
    }
    view.m = extent->code.m;
    unsigned count = placement_mend(extent->id, &view, usable, held, (unsigned)__builtin_popcount(moving), found);
    for (unsigned i = 0; i < CODE_SHARDS_MAX && count > 0; i++) {
        if ((moving >> i & 1) != 0) {
            ret_positions[i] = found[--count];
            *ret_moved |= 1u << i;
        }
    }
}

enum errc cluster_map_mend(struct cluster_map *map, const struct extent *extent, uint32_t shards, uint32_t *ret_moved,
                           uint8_t ret_positions[CODE_SHARDS_MAX])
{
    struct map_view *view = cluster_map_view(map);
    const struct map_view_group *group = map_view_group(view, extent->group);
    enum errc rc = group == NULL ? ERRC_NOT_FOUND : ERRC_OK;
    for (unsigned i = 0; rc == ERRC_OK && i < (unsigned)extent->code.k + extent->code.m; i++) {
        rc = extent->position[i] < group->disk_count ? ERRC_OK : ERRC_NOT_FOUND;
    }
    if (rc == ERRC_OK) {
        struct spread_place places[GROUP_DISKS_MAX];
        map_view_places(view, group, places);
        mend(group, places, group_usable(map, view, group), extent, shards, ret_moved, ret_positions);
    }
    map_view_unref(view);
    return rc;
}

/* ---- where stored shards stand ---- */

/* Is what stands on the disk given up: it was removed, or is out and does not answer? */
static bool disk_lost(const struct map_view_disk *disk)
{
    return disk->map_state == META_DISK_REMOVED || (disk->map_state == META_DISK_OUT && !disk_health_serves(disk->health));
}

static bool disk_leaves(const struct map_view_disk *disk)
{
    return disk->map_state != META_DISK_IN || disk->node_leaves;
}

struct cluster_map_stand cluster_map_stand(struct cluster_map *map, const struct extent *extent)
{
    struct cluster_map_stand stand = { 0 };
    struct map_view *view = cluster_map_view(map);
    const struct map_view_group *group = map_view_group(view, extent->group);
    for (unsigned i = 0; group != NULL && i < (unsigned)extent->code.k + extent->code.m; i++) {
        unsigned at = extent->position[i];
        if (at >= group->disk_count) {
            continue;
        }
        const struct map_view_disk *disk = &view->disks[group->disks[at]];
        bool lost = disk_lost(disk);
        stand.lost |= (uint32_t)lost << i;
        stand.leaving |= (uint32_t)(!lost && disk_leaves(disk)) << i;
        stand.offline |= (uint32_t)(!lost && !disk_health_serves(disk->health)) << i;
        stand.misplaced |= (uint32_t)!map_view_is_primary(group, at) << i;
    }
    if (group != NULL) {
        struct spread_place places[GROUP_DISKS_MAX];
        map_view_places(view, group, places);
        stand.is_crowded = extent_is_crowded(extent, places, group->disk_count, cluster_map_group_goal(map, view, group));
    }
    map_view_unref(view);
    return stand;
}

struct cluster_map_group_stand cluster_map_group_stand(struct cluster_map *map, uint32_t id)
{
    struct cluster_map_group_stand stand = { .lost = false };
    struct map_view *view = cluster_map_view(map);
    const struct map_view_group *group = map_view_group(view, id);
    for (unsigned i = 0; group != NULL && i < group->disk_count; i++) {
        const struct map_view_disk *disk = &view->disks[group->disks[i]];
        bool lost = disk_lost(disk);
        stand.lost = stand.lost || lost;
        stand.leaving = stand.leaving || (!lost && disk_leaves(disk));
        stand.misplaced = stand.misplaced || !map_view_is_primary(group, i);
    }
    if (group != NULL) {
        const enum durability kept = cluster_map_group_goal(map, view, group).kept;
        stand.crowded = kept >= DURABILITY_NODE && (stand.misplaced || group->of_primaries < kept);
    }
    map_view_unref(view);
    return stand;
}
