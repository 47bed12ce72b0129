#include "server/cluster/safety/stripe_judge.h"

#include "upkeep/rebuild_plan.h"

static bool site_load(struct stripe_judge *judge, const struct meta_group *group)
{
    if (judge->group != group) {
        judge->group = group;
        judge->has_site = cluster_map_site(judge->map, group->id, &judge->site) && judge->site.disk_count >= group->disk_count;
    }
    return judge->has_site;
}

bool stripe_judge_is_narrow(struct stripe_judge *judge, const struct meta_group *group, const struct extent *extent)
{
    return meta_extent_smaller(extent) && site_load(judge, group) && rebuild_stays_narrow(&judge->site, extent);
}

bool stripe_judge_is_crowded(struct stripe_judge *judge, const struct meta_group *group, const struct extent *extent)
{
    return site_load(judge, group) && extent_is_crowded(extent, judge->site.places, judge->site.disk_count, judge->site.goal);
}

struct loss_tolerance stripe_judge_tolerance(struct stripe_judge *judge, const struct meta_group *group, const struct extent *extent,
                                             uint32_t shards)
{
    if (!site_load(judge, group)) {
        return (struct loss_tolerance){ .disks = __builtin_popcount(shards) - extent->code.k };
    }
    return durability_tolerance(judge->site.places, extent_positions(extent, shards, judge->site.disk_count), extent->code.k);
}

enum placement_verdict stripe_judge_placement(struct stripe_judge *judge, struct placement_judge *placement, const struct meta_group *group,
                                              const struct extent *extent)
{
    if (stripe_judge_is_crowded(judge, group, extent)) {
        return PLACEMENT_CROWDED;
    }
    return stripe_judge_is_narrow(judge, group, extent) ? PLACEMENT_GOOD : placement_judge_extent(placement, group, extent);
}
