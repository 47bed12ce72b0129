/* stripe_judge - judges stored extents as repair does. It remembers the last group, so extents should come group by group. */
#ifndef SERVER_CLUSTER_SAFETY_STRIPE_JUDGE_H
#define SERVER_CLUSTER_SAFETY_STRIPE_JUDGE_H

#include "gateway/data/cluster_map_durability.h"
#include "server/cluster/placement_judge.h"

/* Set `map`, and zero the rest. */
struct stripe_judge {
    struct cluster_map *map;
    const struct meta_group *group;
    bool has_site; /* this process's map has caught up with the group */
    struct group_site site;
};

bool stripe_judge_is_narrow(struct stripe_judge *judge, const struct meta_group *group, const struct extent *extent);
bool stripe_judge_is_crowded(struct stripe_judge *judge, const struct meta_group *group, const struct extent *extent);
/* With these shards (bits by index). */
struct loss_tolerance stripe_judge_tolerance(struct stripe_judge *judge, const struct meta_group *group, const struct extent *extent,
                                             uint32_t shards);
/* placement_judge_extent(), except that narrow extents are good, and crowded ones are so even while no better disk is online. */
enum placement_verdict stripe_judge_placement(struct stripe_judge *judge, struct placement_judge *placement, const struct meta_group *group,
                                              const struct extent *extent);

#endif
