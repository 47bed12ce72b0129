#include "common/base/wording.h"

#include <stdio.h>

struct wording wording_count(long long count, const char *one, const char *many)
{
    struct wording wording;
    (void)snprintf(wording.text, sizeof(wording.text), "%lld %s", count, count == 1 ? one : many);
    return wording;
}

static long long rounded(uint64_t seconds, uint64_t unit_seconds)
{
    const uint64_t count = seconds / unit_seconds + (2 * (seconds % unit_seconds) >= unit_seconds);
    return (long long)count;
}

/* A unit is used from two of it on, or for exactly one, so that rounding changes a figure by at most a fifth. */
struct wording wording_duration(uint64_t seconds)
{
    static const struct {
        uint64_t seconds;
        const char *one, *many;
    } units[] = { { 86400, "day", "days" }, { 3600, "hour", "hours" }, { 60, "minute", "minutes" } };
    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
        if (seconds >= 2 * units[i].seconds || seconds == units[i].seconds) {
            return wording_count(rounded(seconds, units[i].seconds), units[i].one, units[i].many);
        }
    }
    return wording_count((long long)seconds, "second", "seconds");
}
