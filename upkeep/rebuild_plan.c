#include "upkeep/rebuild_plan.h"

#include "common/base/assert.h"
#include "common/cluster/placement.h"
#include "common/cluster/rewrite_rule.h"
#include "erasure/geometry.h"
#include "gateway/data/cluster_map_durability.h"
#include "gateway/data/cluster_map_rewrite.h"

/* What a plan is made from, and where it goes. */
struct asked {
    struct cluster_map *map;
    const struct extent *extent;
    uint32_t leaving, misplaced;
    struct rebuild_plan *plan;
    struct group_site site;
    bool is_crowded;
    bool move_was_unsafe; /* of the shards that leave */
};

static unsigned count_of(const struct extent *extent)
{
    return (unsigned)extent->code.k + extent->code.m;
}

bool rebuild_lost(const struct extent *extent)
{
    return (unsigned)__builtin_popcount(extent->missing) > extent->code.m;
}

bool rebuild_wanted(const struct extent *extent)
{
    return extent->missing != 0 || meta_extent_smaller(extent);
}

static bool positions_differ(const struct extent *extent)
{
    uint64_t seen = 0;
    for (unsigned i = 0; i < count_of(extent); i++) {
        seen |= UINT64_C(1) << extent->position[i];
    }
    return (unsigned)__builtin_popcountll(seen) == count_of(extent);
}

/* ---- no plan leaves an extent less safe ---- */

static struct placement_view view_of(const struct group_site *site, uint8_t m)
{
    return (struct placement_view){ site->disk_count, m, site->primary, site->places };
}

static struct loss_tolerance tolerance_of(const struct group_site *site, const struct extent *extent)
{
    return durability_tolerance(site->places, extent_positions(extent, ~extent->missing, site->disk_count), extent->code.k);
}

/* What the extent would survive on its group's primaries. That is less than now if the operator is shrinking the cluster. */
static struct loss_tolerance planned_tolerance(const struct group_site *site, const struct extent *extent)
{
    struct extent planned = *extent;
    const struct placement_view view = view_of(site, extent->code.m);
    planned.missing = 0;
    if ((unsigned)__builtin_popcountll(site->primary) >= count_of(extent)) {
        placement_spread(extent->id, &view, site->primary, count_of(extent), planned.position);
    }
    return tolerance_of(site, &planned);
}

static bool plan_is_safe(const struct asked *a)
{
    return cluster_map_rewrite_is_safe(a->map, a->extent, &a->plan->after, rewrite_repair_class(a->extent, &a->plan->after));
}

static bool loses_domain(const struct asked *a)
{
    const struct loss_tolerance before = tolerance_of(&a->site, a->extent), after = tolerance_of(&a->site, &a->plan->after);
    return a->site.counts_machines && (after.nodes < before.nodes || after.zones < before.zones) && !rewrite_gains_zone(before, after);
}

/* The rule lets a drain lower a tolerance, because it must end. It goes to one if the layout still allows that, and otherwise to none. */
static bool drain_is_safe(const struct asked *a)
{
    if (!loses_domain(a)) {
        return true;
    }
    const struct loss_tolerance before = tolerance_of(&a->site, a->extent), after = tolerance_of(&a->site, &a->plan->after);
    const struct loss_tolerance planned = planned_tolerance(&a->site, a->extent);
    const bool keeps_node = before.nodes > 0 && (planned.nodes > 0 || a->site.goal.wanted >= DURABILITY_NODE);
    const bool keeps_zone = before.zones > 0 && (planned.zones > 0 || a->site.goal.wanted >= DURABILITY_ZONE);
    return (!keeps_node || after.nodes > 0) && (!keeps_zone || after.zones > 0);
}

/* The least that a new set of shards must survive. A zone counts only if the class can survive one. */
static enum durability recode_floor(const struct group_site *site, const struct extent *extent)
{
    const enum durability required = site->goal.kept;
    const struct scheme scheme = { extent->code.k, extent->code.m };
    const enum durability now = durability_of(site->places, extent_positions(extent, ~extent->missing, site->disk_count), scheme);
    if (!site->counts_machines || now <= required) {
        return required;
    }
    return site->goal.wanted == DURABILITY_ZONE ? now : DURABILITY_NODE;
}

/* Whether the class's own scheme would be safe once the disks that are merely offline are back. */
static bool class_will_fit(const struct group_site *site, const struct extent *extent)
{
    const unsigned width = durability_width(recode_floor(site, extent), site->places, site->usable | site->expected, extent->class_m);
    return width >= (unsigned)extent->class_k + extent->class_m;
}

bool rebuild_stays_narrow(const struct group_site *site, const struct extent *extent)
{
    const uint64_t disks = site->usable | site->expected | site->full;
    const bool has_several_nodes = durability_width(DURABILITY_NODE, site->places, disks, 1) > 0;
    return meta_extent_smaller(extent) && extent->missing == 0 && extent->code.m == extent->class_m && has_several_nodes &&
           __builtin_popcountll(disks) >= extent->class_k + extent->class_m && !class_will_fit(site, extent) &&
           !extent_is_crowded(extent, site->places, site->disk_count, site->goal);
}

/* ---- plans ---- */

/* Rebalancing is optional, unless one machine has too many of the shards. */
static bool is_worth_a_move(const struct asked *a, const struct cluster_map_shard *group, uint8_t position)
{
    return group[position].primary && (a->is_crowded || (a->site.roomy >> position & 1) != 0);
}

/* Missing shards, and those of `move` that find a better place; those that leave take any. */
static bool plan_mend_try(struct asked *a, const struct cluster_map_shard *group, uint32_t move)
{
    const struct extent *old = a->extent;
    uint8_t positions[CODE_SHARDS_MAX];
    uint32_t found = 0;
    a->plan->after = *old;
    a->plan->targets = 0;
    if (cluster_map_mend(a->map, old, old->missing | move, &found, positions) != ERRC_OK) {
        return false;
    }
    for (unsigned i = 0; i < count_of(old); i++) {
        bool missing = (old->missing >> i & 1) != 0;
        bool better = (found >> i & 1) != 0 && positions[i] != old->position[i] &&
                      (is_worth_a_move(a, group, positions[i]) || (a->leaving >> i & 1) != 0);
        if ((found >> i & 1) != 0 && (missing || better)) {
            a->plan->after.position[i] = positions[i];
            a->plan->after.missing &= ~(1u << i);
            a->plan->targets |= 1u << i;
        }
    }
    if (a->plan->targets == 0 || !positions_differ(&a->plan->after)) { /* one that stays may stand where another was to go */
        return false;
    }
    const bool is_drain = move != 0 && move == a->leaving;
    const bool is_safe = plan_is_safe(a) && (is_drain ? drain_is_safe(a) : !loses_domain(a));
    a->move_was_unsafe |= is_drain && !is_safe;
    return is_safe;
}

static bool plan_mend(struct asked *a, const struct cluster_map_shard *group)
{
    uint32_t move = a->leaving | a->misplaced;
    return plan_mend_try(a, group, move) || plan_mend_try(a, group, a->leaving) || plan_mend_try(a, group, 0);
}

/* Positions for a second set, in an order in which no index stays on its disk. */
static bool plan_apart(struct asked *a, const uint8_t *positions, unsigned count, unsigned shift)
{
    const struct extent *old = a->extent;
    for (unsigned i = 0; i < count; i++) {
        a->plan->after.position[i] = positions[(i + shift) % count];
        if (i < count_of(old) && a->plan->after.position[i] == old->position[i]) {
            return false;
        }
    }
    return true;
}

static bool plan_recode_on(struct asked *a, uint64_t usable, enum durability level)
{
    const struct extent *old = a->extent;
    const struct scheme class = { old->class_k, old->class_m };
    struct scheme scheme;
    uint8_t positions[CODE_SHARDS_MAX];
    if (class.k == 0 || placement_fit(old->id, view_of(&a->site, class.m), usable, level, class, &scheme, positions) != ERRC_OK) {
        return false;
    }
    const unsigned count = (unsigned)scheme.k + scheme.m;
    *a->plan = (struct rebuild_plan){ .after = *old, .targets = (1u << count) - 1, .recode = true };
    bool apart = false;
    for (unsigned shift = 0; shift < count && !apart; shift++) {
        apart = plan_apart(a, positions, count, shift);
    }
    a->plan->after.code = geometry_code(old->stored_bytes, scheme.k, scheme.m);
    a->plan->after.missing = 0;
    const bool can_be_widened = scheme.k > 1 || class.k == 1 || old->is_stopgap; /* whole copies only with that flag */
    return apart && can_be_widened && plan_is_safe(a);
}

/* A second set in the class's scheme. */
static bool plan_recode(struct asked *a)
{
    return plan_recode_on(a, a->site.usable, recode_floor(&a->site, a->extent)) && !meta_extent_smaller(&a->plan->after);
}

/* A second set in a narrower scheme that survives a node. It takes more space, and only a drain may use the last of that. */
static bool plan_narrow(struct asked *a)
{
    const enum durability level = recode_floor(&a->site, a->extent);
    if (level < DURABILITY_NODE || !plan_recode_on(a, a->move_was_unsafe ? a->site.usable : a->site.roomy, level)) {
        return false;
    }
    const uint8_t m_before = a->extent->code.m, m_after = a->plan->after.code.m;
    return m_after > m_before || (m_after == m_before && (a->is_crowded || a->move_was_unsafe));
}

/* No index may stay on its disk, where the old shard has the same name. A swap cannot cause that, since the old disks all differ. */
static void placement_set_apart(struct cluster_map_placement *placed, const struct cluster_map_shard *old, unsigned old_count)
{
    const unsigned count = (unsigned)placed->k + placed->m;
    ASSERT(count >= 2);
    for (unsigned i = 0; i < count && i < old_count; i++) {
        const struct cluster_map_shard shard = placed->shards[i];
        if (disk_id_equal(shard.disk, old[i].disk)) {
            placed->shards[i] = placed->shards[(i + 1) % count];
            placed->shards[(i + 1) % count] = shard;
        }
    }
}

/* A second set where a new extent of the wanted class would go. It waits until the whole scheme can be written. */
static bool plan_upgrade(struct asked *a, bool is_repair)
{
    const struct extent *old = a->extent;
    const struct extent_upgrade to = old->upgrade;
    struct cluster_map_shard sources[CODE_SHARDS_MAX];
    struct cluster_map_placement placed;
    if (!extent_awaits_upgrade(old) || cluster_map_locate(a->map, old, sources) != ERRC_OK ||
        cluster_map_place_upgrade(a->map, old, is_repair, &placed) != ERRC_OK) {
        return false;
    }
    const enum durability reachable = cluster_map_goal(a->map, (struct scheme){ to.k, to.m }, to.medium).wanted;
    if (placed.level < reachable && placed.level < recode_floor(&a->site, old)) { /* a machine or a zone is offline or full */
        return false;
    }
    placement_set_apart(&placed, sources, count_of(old));
    *a->plan = (struct rebuild_plan){ .after = *old, .targets = (1u << (placed.k + placed.m)) - 1, .recode = true };
    struct extent *after = &a->plan->after;
    after->code = geometry_code(old->stored_bytes, placed.k, placed.m);
    after->class_k = placed.k;
    after->class_m = placed.m;
    after->group = placed.group;
    after->missing = 0;
    after->is_stopgap = false;
    after->upgrade = (struct extent_upgrade){ 0 };
    for (unsigned i = 0; i < count_of(after); i++) {
        after->position[i] = placed.shards[i].position;
    }
    return plan_is_safe(a);
}

/* Marked shards whose own disk is there: they are looked at in their places. */
static bool plan_adopt(struct asked *a, const struct cluster_map_shard *group, unsigned group_count)
{
    for (unsigned i = 0; i < count_of(&a->plan->after); i++) {
        unsigned position = a->plan->after.position[i];
        if ((a->plan->after.missing >> i & 1) != 0 && position < group_count && group[position].readable) {
            a->plan->targets |= 1u << i;
        }
    }
    a->plan->adopt_only = true;
    return a->plan->targets != 0;
}

/* Fewer unmarked shards stand on disks that serve than make the data. */
static bool sources_lack(const struct extent *extent, const struct cluster_map_shard *group, unsigned group_count)
{
    unsigned there = 0;
    for (unsigned i = 0; i < count_of(extent); i++) {
        unsigned position = extent->position[i];
        there += (extent->missing >> i & 1) == 0 && position < group_count && group[position].readable;
    }
    return there < extent->code.k;
}

/* False: nothing can be done now. */
static bool plan_make(struct asked *a, const struct cluster_map_shard *group, unsigned group_count)
{
    if (rebuild_lost(a->extent) || sources_lack(a->extent, group, group_count)) {
        return plan_adopt(a, group, group_count);
    }
    if (a->extent->missing == 0 && a->leaving == 0 && plan_upgrade(a, false)) { /* a repair or a drain needs less space, and comes first */
        return true;
    }
    if (meta_extent_smaller(a->extent) && plan_recode(a)) {
        return true;
    }
    a->plan->recode = false;
    if (plan_mend(a, group)) {
        return true;
    }
    const bool must_change = a->is_crowded || a->move_was_unsafe;
    if (must_change && plan_recode(a)) {
        return true;
    }
    const bool lacks_parity = a->extent->code.m < a->extent->class_m;
    if ((lacks_parity || (must_change && !class_will_fit(&a->site, a->extent))) && plan_narrow(a)) {
        return true;
    }
    return plan_upgrade(a, a->extent->missing != 0 || lacks_parity || a->leaving != 0);
}

bool rebuild_plan_make(struct cluster_map *map, const struct extent *extent, uint32_t leaving, uint32_t misplaced, struct rebuild_plan *ret)
{
    struct cluster_map_shard group[GROUP_DISKS_MAX];
    struct asked asked = { .map = map, .extent = extent, .leaving = leaving, .misplaced = misplaced, .plan = ret };
    unsigned group_count = cluster_map_group(map, extent->group, group);
    *ret = (struct rebuild_plan){ .after = *extent };
    if (group_count == 0 || !cluster_map_site(map, extent->group, &asked.site)) {
        return false;
    }
    asked.is_crowded = extent_is_crowded(extent, asked.site.places, asked.site.disk_count, asked.site.goal);
    return plan_make(&asked, group, group_count);
}

bool rebuild_possible(struct cluster_map *map, const struct extent *extent, uint32_t leaving, uint32_t misplaced)
{
    struct cluster_map_shard group[GROUP_DISKS_MAX];
    struct rebuild_plan plan;
    return rebuild_plan_make(map, extent, leaving, misplaced, &plan) || cluster_map_group(map, extent->group, group) == 0;
}

bool rebuild_comes_first(struct cluster_map *map, const struct extent *extent)
{
    struct group_site site;
    if (!rebuild_wanted(extent) || (cluster_map_site(map, extent->group, &site) && rebuild_stays_narrow(&site, extent))) {
        return false;
    }
    const bool holds_up_drain = extent->missing == 0 && cluster_map_stand(map, extent).leaving != 0;
    return !holds_up_drain || rebuild_possible(map, extent, 0, 0);
}
