/* daily_window - routine checks that read disks all run at midnight UTC, with the daily jobs, so that idle disks wake only once. Pure. */
#ifndef COMMON_BASE_DAILY_WINDOW_H
#define COMMON_BASE_DAILY_WINDOW_H

#include <stdint.h>

#define DAILY_WINDOW_DAY_MS   UINT64_C(86400000)
#define DAILY_WINDOW_EARLY_MS UINT64_C(60000) /* a timer that ends so early has served this window, and must not run twice */

/* The time until the next window. */
static inline uint64_t daily_window_in_ms(uint64_t wall_ms)
{
    return DAILY_WINDOW_DAY_MS + DAILY_WINDOW_EARLY_MS - (wall_ms + DAILY_WINDOW_EARLY_MS) % DAILY_WINDOW_DAY_MS;
}

static inline uint64_t daily_window_in_ns(uint64_t wall_ms)
{
    return daily_window_in_ms(wall_ms) * 1000000;
}

#endif
