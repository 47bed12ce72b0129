#include "features/remote/http/backoff.h"

#include "common/base/assert.h"

#include <time.h>

#define STEP_NS 20000000

uint32_t backoff_pause_ms(struct env *env, struct backoff backoff, unsigned failures, uint32_t retry_after_ms)
{
    ASSERT(failures > 0 && backoff.first_ms > 0);
    uint64_t limit_ms = (uint64_t)backoff.first_ms << (failures < 32 ? failures - 1 : 31);
    if (limit_ms > backoff.most_ms) {
        limit_ms = backoff.most_ms;
    }
    uint32_t random;
    env_random(env, &random, sizeof(random));
    const uint32_t pause_ms = (uint32_t)(limit_ms - random % (limit_ms / 2 + 1));
    return pause_ms > retry_after_ms ? pause_ms : retry_after_ms;
}

bool backoff_is_transient(long status)
{
    return status == 408 || status == 429 || (status >= 500 && status != 501);
}

bool backoff_sleep(struct env *env, uint64_t until_ns, const atomic_bool *stops, const atomic_bool *cancels)
{
    for (uint64_t now_ns; !atomic_load(stops) && !atomic_load(cancels) && (now_ns = env_now_ns(env)) < until_ns;) {
        (void)nanosleep(&(struct timespec){ .tv_nsec = until_ns - now_ns < STEP_NS ? (long)(until_ns - now_ns) : STEP_NS }, NULL);
    }
    return !atomic_load(stops) && !atomic_load(cancels);
}
