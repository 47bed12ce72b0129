#include "server/admin/speedtest/speedtest_pairs.h"

#include "common/base/mem.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/param.h>

#define REACH 3 /* pairs that each machine begins */

/* busy_rounds has a bit for each round of each machine. */
static void pair_add(struct speedtest_pairs *pairs, uint32_t *busy_rounds, unsigned from, unsigned to)
{
    const unsigned round = (unsigned)__builtin_ctz(~(busy_rounds[from] | busy_rounds[to]));
    if (round < SPEEDTEST_ROUNDS_MAX) {
        busy_rounds[from] |= 1U << round;
        busy_rounds[to] |= 1U << round;
        pairs->all[pairs->count++] = (struct speedtest_pair){ from, to, round };
        pairs->round_count = MAX(pairs->round_count, round + 1);
    }
}

struct speedtest_pairs speedtest_pairs_plan(unsigned storage_count, unsigned machine_count)
{
    struct speedtest_pairs pairs = { .all = mem_alloc(((size_t)machine_count * REACH + 1) * sizeof(*pairs.all)) };
    uint32_t *busy_rounds = mem_zalloc((machine_count + 1) * sizeof(*busy_rounds));
    for (unsigned distance = 1; distance <= REACH && distance <= storage_count; distance++) {
        for (unsigned from = 0; from < machine_count; from++) {
            /* Half way round the ring, the second half of the machines would repeat the pairs of the first. */
            const bool is_new = 2 * distance < storage_count || (2 * distance == storage_count && from < distance);
            if (from >= storage_count || is_new) {
                pair_add(&pairs, busy_rounds, from, (from + distance) % storage_count);
            }
        }
    }
    mem_free(busy_rounds);
    return pairs;
}
