/*
 * memory_limit - the memory that this process may use, from which buffers and caches take their sizes.
 *
 * docs/reference/plan.md lists the shares. Until the limit is set it is 4 GiB, at which every share has its usual size, so that
 * tests and simulations do not depend on their machine.
 * Thread: set before other threads start; read from any.
 */
#ifndef COMMON_BASE_MEMORY_LIMIT_H
#define COMMON_BASE_MEMORY_LIMIT_H

#include <stdint.h>

#define MEMORY_LIMIT_BYTES_MIN (UINT64_C(256) << 20) /* a lower limit gets the same sizes */

void memory_limit_set(uint64_t bytes);
uint64_t memory_limit_bytes(void);
/* `usual_bytes`, or the limit divided by `divisor` if that is less. */
uint64_t memory_share(uint64_t usual_bytes, unsigned divisor);
/* The same, but `usual_bytes` for every 4 GiB of a larger limit, up to eight times. */
uint64_t memory_share_growing(uint64_t usual_bytes, unsigned divisor);

#endif
