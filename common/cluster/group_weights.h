/*
 * group_weights - how often each placement group should be drawn, so that disks fill evenly.
 *
 * A disk receives the sum of the weights of the groups that it is a primary of. The weights are fitted so that this sum is in proportion
 * to the disk's free bytes, as far as the groups allow. By that rule alone, a disk that lags would catch up only when all are full. So a
 * disk that is a little emptier or fuller than the others gets up to half more or less than they do. Pure functions.
 */
#ifndef COMMON_CLUSTER_GROUP_WEIGHTS_H
#define COMMON_CLUSTER_GROUP_WEIGHTS_H

#include <stdint.h>

struct group_weights_input {
    uint32_t disk_count, group_count;
    const float *free_bytes; /* by disk; above 0 for every member */
    const uint32_t *members; /* indexes of disks, group after group */
    const uint32_t *starts;  /* where each group's members begin, and then where the last one's end */
    const float *total_bytes; /* by disk; 0: unknown */
};

/* A group without members gets 0. Cost: linear. */
void group_weights_fit(const struct group_weights_input *input, float *ret_weights);

/* Makes one slot for each group, from which a group is drawn in constant time (Walker's alias method). If all weights are 0, all
 * groups are drawn equally often, as they are from slots that are 0. */
void group_weights_slots(const float *weights, uint32_t count, uint64_t *ret_slots);

/* The group for a slot that was picked uniformly, given a second random number. */
static inline uint32_t group_weights_draw(uint32_t slot_index, uint64_t slot, uint32_t random)
{
    return random < slot >> 32 ? (uint32_t)slot : slot_index;
}

#endif
