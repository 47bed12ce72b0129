/* scheme - an erasure scheme: its numbers of data and parity shards. */
#ifndef COMMON_BASE_SCHEME_H
#define COMMON_BASE_SCHEME_H

#include <stdint.h>

struct scheme {
    uint8_t k, m;
};

#endif
