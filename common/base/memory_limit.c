#include "common/base/memory_limit.h"

#include <sys/param.h>

#define USUAL_LIMIT_BYTES (UINT64_C(4) << 30)
#define GROWTH_MAX        8

static uint64_t limit_bytes = USUAL_LIMIT_BYTES;

void memory_limit_set(uint64_t bytes)
{
    limit_bytes = MAX(bytes, MEMORY_LIMIT_BYTES_MIN);
}

uint64_t memory_limit_bytes(void)
{
    return limit_bytes;
}

uint64_t memory_share(uint64_t usual_bytes, unsigned divisor)
{
    return MIN(usual_bytes, limit_bytes / divisor);
}

uint64_t memory_share_growing(uint64_t usual_bytes, unsigned divisor)
{
    const uint64_t growth = MIN(limit_bytes / USUAL_LIMIT_BYTES, GROWTH_MAX);
    return memory_share(usual_bytes * MAX(growth, 1), divisor);
}
