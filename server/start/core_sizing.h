/* core_sizing - how many event loops and malloc arenas a process gets. Pure. */
#ifndef SERVER_START_CORE_SIZING_H
#define SERVER_START_CORE_SIZING_H

#include "common/io/host_resources.h"

#define CORE_SIZING_ARENAS_MIN 2

struct core_sizing {
    unsigned loop_count;
    unsigned arena_count;
};

/* `threads` is the value of --threads, or 0. */
struct core_sizing core_sizing(struct host_resources host, unsigned threads);

#endif
