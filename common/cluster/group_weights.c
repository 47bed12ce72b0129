#include "common/cluster/group_weights.h"

#include "common/base/mem.h"

#include <stdbool.h>
#include <string.h>

#define FIT_ROUNDS 24
#define PLAIN_ROUNDS  3    /* at the start and at the end, without momentum */
#define MOMENTUM      0.8f /* the part of its last change that a weight repeats, which saves two rounds in three */
#define CATCH_UP_GAIN 20  /* a disk that lags by 1% of its size gets 20% more */
#define CATCH_UP_MAX  0.5 /* keeps such a disk from becoming the bottleneck */

static double mean_free_fraction(const struct group_weights_input *input)
{
    double sum = 0, count = 0;
    for (uint32_t i = 0; i < input->starts[input->group_count]; i++) {
        const uint32_t disk = input->members[i];
        if (input->total_bytes[disk] > 0) {
            sum += (double)(input->free_bytes[disk] / input->total_bytes[disk]);
            count++;
        }
    }
    return count > 0 ? sum / count : 0;
}

/* Moves a disk's free fraction further away from the mean. */
static double fraction_exaggerate(double fraction, double mean)
{
    const double sign = fraction > mean ? 1 : -1;
    const double distance = sign * (fraction - mean);
    const double wanted = mean * (distance * CATCH_UP_GAIN < CATCH_UP_MAX ? distance * CATCH_UP_GAIN : CATCH_UP_MAX);
    return wanted > distance ? mean + sign * wanted : fraction;
}

/* The caller frees the result. */
static float *free_bytes_exaggerate(const struct group_weights_input *input)
{
    float *bytes = mem_alloc((input->disk_count + 1) * sizeof(*bytes));
    const double mean = mean_free_fraction(input);
    for (uint32_t d = 0; d < input->disk_count; d++) {
        const double total = (double)input->total_bytes[d];
        bytes[d] = total > 0 ? (float)(total * fraction_exaggerate((double)input->free_bytes[d] / total, mean)) : input->free_bytes[d];
    }
    return bytes;
}

/* What each disk would receive, as a multiple of its free bytes. */
static void loads_find(const struct group_weights_input *input, const float *weights, float *ret_loads)
{
    memset(ret_loads, 0, input->disk_count * sizeof(*ret_loads));
    for (uint32_t g = 0; g < input->group_count; g++) {
        for (uint32_t i = input->starts[g]; i < input->starts[g + 1]; i++) {
            ret_loads[input->members[i]] += weights[g];
        }
    }
    for (uint32_t d = 0; d < input->disk_count; d++) {
        ret_loads[d] = ret_loads[d] > 0 ? ret_loads[d] / input->free_bytes[d] : 0;
    }
}

/* Divides the weight by the mean load of the group's disks, in which a higher load counts for more: a disk that cannot be filled must
 * not make its partners overflow. The weight never exceeds what the fullest of them can take. */
static float weight_adjust(const struct group_weights_input *input, uint32_t group, float weight, const float *loads)
{
    const uint32_t first = input->starts[group], end = input->starts[group + 1];
    if (first == end) {
        return 0;
    }
    double sum = 0, squares = 0;
    float least_bytes = input->free_bytes[input->members[first]];
    for (uint32_t i = first; i < end; i++) {
        const uint32_t disk = input->members[i];
        const double load = (double)loads[disk];
        sum += load;
        squares += load * load;
        if (input->free_bytes[disk] < least_bytes) {
            least_bytes = input->free_bytes[disk];
        }
    }
    const float adjusted = weight * (float)(sum / squares);
    return adjusted < least_bytes ? adjusted : least_bytes;
}

static float momentum_factor(float before, float now)
{
    return now > 0 && now < 2 * before ? 1 + MOMENTUM * (now / before - 1) : 1;
}

static void weights_iterate(const struct group_weights_input *input, float *ret_weights)
{
    float *loads = mem_alloc((input->disk_count + 1) * sizeof(*loads));
    float *before = mem_alloc((input->group_count + 1) * sizeof(*before));
    for (uint32_t g = 0; g < input->group_count; g++) {
        before[g] = ret_weights[g] = 1;
    }
    for (unsigned round = 0; round < FIT_ROUNDS; round++) {
        const bool has_momentum = round >= PLAIN_ROUNDS && round < FIT_ROUNDS - PLAIN_ROUNDS;
        loads_find(input, ret_weights, loads);
        for (uint32_t g = 0; g < input->group_count; g++) {
            const float factor = has_momentum ? momentum_factor(before[g], ret_weights[g]) : 1;
            before[g] = ret_weights[g];
            ret_weights[g] = weight_adjust(input, g, ret_weights[g] * factor, loads);
        }
    }
    mem_free(before);
    mem_free(loads);
}

void group_weights_fit(const struct group_weights_input *input, float *ret_weights)
{
    float *free_bytes = free_bytes_exaggerate(input);
    struct group_weights_input exaggerated = *input;
    exaggerated.free_bytes = free_bytes;
    weights_iterate(&exaggerated, ret_weights);
    mem_free(free_bytes);
}

/* Each group with less than one share gives the rest of its slot to one that has more. */
static void slots_pair(double *shares, uint32_t count, uint64_t *slots)
{
    uint32_t *stacks = mem_alloc(count * sizeof(*stacks)); /* light groups from the front, heavy ones from the back */
    uint32_t light_count = 0, heavy_at = count;
    for (uint32_t g = 0; g < count; g++) {
        stacks[shares[g] < 1 ? light_count++ : --heavy_at] = g;
    }
    while (light_count > 0 && heavy_at < count) {
        const uint32_t light = stacks[--light_count], heavy = stacks[heavy_at];
        const double given = 1 - shares[light];
        slots[light] = (uint64_t)(given * UINT32_MAX) << 32 | heavy;
        shares[heavy] -= given;
        if (shares[heavy] < 1) {
            heavy_at++;
            stacks[light_count++] = heavy;
        }
    }
    mem_free(stacks);
}

void group_weights_slots(const float *weights, uint32_t count, uint64_t *ret_slots)
{
    double total = 0;
    for (uint32_t g = 0; g < count; g++) {
        total += (double)weights[g];
        ret_slots[g] = 0;
    }
    if (total <= 0) {
        return;
    }
    double *shares = mem_alloc(count * sizeof(*shares));
    for (uint32_t g = 0; g < count; g++) {
        shares[g] = (double)weights[g] * count / total;
    }
    slots_pair(shares, count, ret_slots);
    mem_free(shares);
}
