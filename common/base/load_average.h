/* load_average - the share of about the last minute in which something was busy. Pure; all zero is a new one. */
#ifndef COMMON_BASE_LOAD_AVERAGE_H
#define COMMON_BASE_LOAD_AVERAGE_H

#include <stdint.h>

struct load_average {
    double share;             /* 0 to 1 */
    uint64_t now_ns, busy_ns; /* of the last sample */
};

/* `busy_ns` is a total that only grows. The first sample only sets the start. */
void load_average_add(struct load_average *average, uint64_t now_ns, uint64_t busy_ns);

#endif
