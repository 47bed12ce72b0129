#include "common/base/load_average.h"

#include <sys/param.h>

#define WINDOW_NS 60e9

/* A task is counted when it ends, so one sample can have more busy time than has passed. */
void load_average_add(struct load_average *average, uint64_t now_ns, uint64_t busy_ns)
{
    if (average->now_ns != 0 && now_ns > average->now_ns) {
        const double passed_ns = (double)(now_ns - average->now_ns);
        const double share = MIN((double)(busy_ns - average->busy_ns) / passed_ns, 1.0);
        average->share += (share - average->share) * MIN(passed_ns / WINDOW_NS, 1.0);
    }
    average->now_ns = now_ns;
    average->busy_ns = busy_ns;
}
