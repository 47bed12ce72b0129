#include "server/start/core_sizing.h"

#include <sys/param.h>

#define DEFAULT_LOOPS_MAX  64u
#define ARENA_MEMORY_BYTES (512u << 20) /* of the process for each arena, since an arena keeps much of what it once held */

struct core_sizing core_sizing(struct host_resources host, unsigned threads)
{
    const unsigned loop_count = threads > 0 ? threads : MIN(host_core_count(&host), DEFAULT_LOOPS_MAX);
    const unsigned arena_count = (unsigned)MIN(loop_count, host.memory_bytes / ARENA_MEMORY_BYTES);
    return (struct core_sizing){ loop_count, MAX(arena_count, CORE_SIZING_ARENAS_MIN) };
}
