#include "gateway/data/group_offer.h"

#include "common/base/medium.h"
#include "gateway/data/cluster_map_parts.h"

static bool is_avoided(const struct offer_terms *terms, const struct map_view_disk *disk)
{
    if (terms->avoid_node != NULL && node_id_equal(*terms->avoid_node, disk->node)) {
        return true;
    }
    for (unsigned i = 0; i < terms->avoid_count; i++) {
        if (disk_id_equal(terms->avoid[i], disk->id)) {
            return true;
        }
    }
    return false;
}

struct group_offer group_offer_read(const struct offer_terms *terms, const struct map_view_group *group, uint64_t positions)
{
    struct group_offer offer = { 0 };
    for (positions &= UINT64_MAX >> (64 - group->disk_count); positions != 0; positions &= positions - 1) {
        const unsigned at = (unsigned)__builtin_ctzll(positions);
        const struct map_view_disk *disk = &terms->view->disks[group->disks[at]];
        /* The planner keeps a primary of another medium only if no disk can take over. */
        if (!cluster_map_disk_belongs(disk) || (!map_view_is_primary(group, at) && !medium_fits(group->medium, disk->medium))) {
            continue;
        }
        const bool answers = disk_health_is_readable(disk->health, terms->now_ns);
        if (disk_health_is_full(disk->health, terms->now_ns)) {
            offer.full |= (uint64_t)answers << at;
        } else if (answers && !is_avoided(terms, disk)) {
            offer.usable |= UINT64_C(1) << at;
        } else {
            offer.away |= UINT64_C(1) << at;
        }
    }
    return offer;
}

struct group_offer group_offer_for_write(const struct offer_terms *terms, const struct map_view_group *group)
{
    if (!group->writable) {
        return (struct group_offer){ 0 };
    }
    const struct group_offer offer = group_offer_read(terms, group, group->primary);
    if (offer.usable == group->primary) {
        return offer;
    }
    const struct group_offer spares = group_offer_read(terms, group, ~group->primary);
    return (struct group_offer){ offer.usable | spares.usable, offer.full | spares.full, offer.away | spares.away };
}

bool group_offer_has_room(const struct group_offer *offer, const struct map_view_group *group)
{
    return (offer->usable & group->primary) != 0 && (offer->full & group->primary) == 0;
}

unsigned group_offer_grade(const struct group_offer *offer, const struct map_view_group *group, unsigned shards)
{
    const unsigned usable = (unsigned)__builtin_popcountll(offer->usable);
    return 2 * (usable < shards ? usable : shards) + group_offer_has_room(offer, group);
}
