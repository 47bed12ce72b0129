/*
 * leased_cache - decides how long a process may use its copy of some metadata, and when it reads that again.
 *
 * A copy is valid for lease_ms from the moment that it was asked for. A writer that waits for leased_cache_wait_ms() therefore knows that
 * no process uses the old value, however slow or cut off it is. The owner stores the value itself, before it renews the lease.
 * Thread: any, but renewals must take turns.
 */
#ifndef COMMON_BASE_LEASED_CACHE_H
#define COMMON_BASE_LEASED_CACHE_H

#include "common/base/assert.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define LEASED_CACHE_MARGIN_MS 100 /* clocks do not run at quite the same rate */

enum leased_state {
    LEASED_EXPIRED, /* read before any use */
    LEASED_AGING,   /* usable, but past half of the lease: read in the background */
    LEASED_FRESH,
};

struct leased_cache {
    uint32_t lease_ms;
    _Atomic uint64_t until_ns;
    atomic_bool is_reading;
};

static inline enum leased_state leased_cache_state(const struct leased_cache *cache, uint64_t now_ns)
{
    const uint64_t until_ns = atomic_load(&cache->until_ns);
    if (now_ns >= until_ns) {
        return LEASED_EXPIRED;
    }
    return until_ns - now_ns < cache->lease_ms * UINT64_C(1000000) / 2 ? LEASED_AGING : LEASED_FRESH;
}

/* False: an answer to a later question has overtaken this one. */
static inline bool leased_cache_is_newer(const struct leased_cache *cache, uint64_t asked_ns)
{
    return asked_ns + cache->lease_ms * UINT64_C(1000000) > atomic_load(&cache->until_ns);
}

static inline void leased_cache_renew(struct leased_cache *cache, uint64_t asked_ns)
{
    ASSERT(cache->lease_ms > 0);
    if (leased_cache_is_newer(cache, asked_ns)) {
        atomic_store(&cache->until_ns, asked_ns + cache->lease_ms * UINT64_C(1000000));
    }
}

/* True for one caller at a time, who reads and then calls leased_cache_read_end(). */
static inline bool leased_cache_read_begin(struct leased_cache *cache)
{
    return !atomic_exchange(&cache->is_reading, true);
}

static inline void leased_cache_read_end(struct leased_cache *cache)
{
    const bool was_reading = atomic_exchange(&cache->is_reading, false);
    ASSERT(was_reading);
}

static inline uint32_t leased_cache_wait_ms(uint32_t lease_ms)
{
    return lease_ms + LEASED_CACHE_MARGIN_MS;
}

#endif
