/* poll_delay - lets the periodic checks of a machine run together. Waking a thread costs an idle server more than the check does. */
#ifndef COMMON_BASE_POLL_DELAY_H
#define COMMON_BASE_POLL_DELAY_H

#include "common/base/env.h"

#define POLL_GRID_MS 1000

/* Between half the period and the period. It ends on a full second of the monotonic clock, or a full period if that is shorter. */
static inline uint64_t poll_delay_ms(struct env *env, uint64_t period_ms)
{
    const uint64_t grid_ms = period_ms < POLL_GRID_MS ? period_ms : POLL_GRID_MS;
    const uint64_t early_ms = grid_ms > 0 ? (env_now_ns(env) / 1000000 + period_ms) % grid_ms : 0;
    return period_ms - (early_ms < period_ms / 2 ? early_ms : period_ms / 2);
}

/* The same for a check that renews a lease: it starts no later than one period after the last one did. */
static inline uint64_t poll_rest_ms(struct env *env, uint64_t period_ms, uint64_t spent_ms)
{
    const uint64_t left_ms = spent_ms < period_ms ? period_ms - spent_ms : 0, delay_ms = poll_delay_ms(env, period_ms);
    return delay_ms < left_ms ? delay_ms : left_ms;
}

#endif
