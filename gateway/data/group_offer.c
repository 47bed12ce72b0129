#include "gateway/data/group_offer.h"

#include "common/base/medium.h"
#include "gateway/data/cluster_map_parts.h"

static bool is_avoided(const struct offer_terms *terms, const struct map_view_disk *disk)
{
    if (terms->avoid_node != NULL && node_id_equal(*terms->avoid_node, disk->node)) {
        return true;
    }
    if (terms->avoid_links != LINK_GOOD && cluster_map_link_condition(disk->link) >= terms->avoid_links) {
        return true;
    }
    if (terms->avoid_links == LINK_SLOW && terms->now_ns < atomic_load(&disk->health->avoided_until_ns)) {
        return true;
    }
    for (unsigned i = 0; i < terms->avoid_count; i++) {
        if (disk_id_equal(terms->avoid[i], disk->id)) {
            return true;
        }
    }
    return false;
}

static bool is_full(const struct offer_terms *terms, const struct disk_health *health)
{
    return disk_health_is_full(health, terms->now_ns) ||
           (terms->optional_bytes > 0 &&
            disk_health_is_low(health, terms->optional_bytes + disk_health_claimed_bytes(health, terms->now_ns)));
}

struct group_offer group_offer_read(const struct offer_terms *terms, const struct map_view_group *group, uint64_t positions)
{
    struct group_offer offer = { 0 };
    for (positions &= UINT64_MAX >> (64 - group->disk_count); positions != 0; positions &= positions - 1) {
        const unsigned at = (unsigned)__builtin_ctzll(positions);
        const struct map_view_disk *disk = &terms->view->disks[group->disks[at]];
        const bool belongs = terms->counts_absent_disks ? map_view_is_in_layout(disk) : cluster_map_disk_belongs(disk);
        /* The planner keeps a primary of another medium only if no disk can take over. */
        if (!belongs || (!map_view_is_primary(group, at) && !medium_fits(group->medium, disk->medium))) {
            continue;
        }
        const bool answers = terms->counts_absent_disks || disk_health_is_readable(disk->health, terms->now_ns);
        if (is_full(terms, disk->health)) {
            offer.full |= (uint64_t)answers << at;
        } else if (terms->counts_absent_disks || (answers && !is_avoided(terms, disk))) {
            offer.usable |= UINT64_C(1) << at;
        } else {
            offer.away |= UINT64_C(1) << at;
        }
    }
    return offer;
}

static unsigned width_at(enum durability level, const struct offer_terms *terms, const struct map_view_group *group, uint64_t positions)
{
    if (level < DURABILITY_NODE || (positions == group->primary && group->of_primaries >= level)) {
        return (unsigned)__builtin_popcountll(positions);
    }
    struct spread_place places[GROUP_DISKS_MAX];
    map_view_places(terms->view, group, places);
    return durability_width(level, places, positions, terms->m);
}

unsigned group_offer_width(const struct offer_terms *terms, const struct map_view_group *group, uint64_t positions)
{
    return width_at(terms->goal.required, terms, group, positions);
}

struct group_offer group_offer_for_write(const struct offer_terms *terms, const struct map_view_group *group)
{
    if (!group->writable) {
        return (struct group_offer){ 0 };
    }
    struct group_offer offer = group_offer_read(terms, group, group->primary);
    if (offer.usable != group->primary || group->of_primaries < terms->goal.wanted) {
        const struct group_offer spares = group_offer_read(terms, group, ~group->primary);
        offer.usable |= spares.usable;
        offer.full |= spares.full;
        offer.away |= spares.away;
    }
    for (enum durability level = terms->goal.wanted;; level--, offer.shortfall++) {
        offer.width = width_at(level, terms, group, offer.usable);
        if (offer.width > 0 || level == terms->goal.required) {
            return offer;
        }
    }
}

bool group_offer_has_room(const struct group_offer *offer, const struct map_view_group *group)
{
    return (offer->usable & group->primary) != 0 && (offer->full & group->primary) == 0;
}

unsigned group_offer_grade(const struct group_offer *offer, const struct map_view_group *group, unsigned shards)
{
    if (offer->width == 0) {
        return 0;
    }
    return (GRADE_SHORTFALL_MAX - offer->shortfall) * GRADE_PER_LEVEL + 2 * (offer->width < shards ? offer->width : shards) +
           group_offer_has_room(offer, group);
}
