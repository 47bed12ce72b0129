/*
 * hash_kernel - the compression functions behind hash_lanes.h, one for each instruction set and number of lanes.
 *
 * Thread: any.  Memory: none.
 */
#ifndef COMMON_BASE_CRYPTO_HASH_KERNEL_H
#define COMMON_BASE_CRYPTO_HASH_KERNEL_H

#include "common/base/crypto/hash_lanes.h"

#include <stdbool.h>

enum hash_instructions { HASH_BASELINE, HASH_AVX2, HASH_AVX512 };

struct hash_kernel {
    /* Compresses `blocks` blocks from at[lane] into state[word][lane], for every lane. */
    void (*run)(uint32_t (*state)[HASH_LANES_MAX], const uint8_t *const *at, size_t blocks);
    size_t lanes;
    enum hash_instructions instructions;
};

/* Each table begins with the plain kernel, which has one lane, and ends with a row whose `run` is NULL. */
extern const struct hash_kernel md5_kernels[];
extern const struct hash_kernel sha256_kernels[];

/* The fastest kernel for so many streams on this processor. It may have more or fewer lanes. */
const struct hash_kernel *md5_kernel_for(size_t stream_count);
const struct hash_kernel *sha256_kernel_for(size_t stream_count);

bool hash_instructions_supported(enum hash_instructions instructions);
/* Like hash_streams_update(), but always with this kernel, so that tests reach those that the processor would not choose. */
void hash_streams_update_with(const struct hash_kernel *kernel, struct hash_input *inputs, size_t count);

#endif
