/*
 * The input is cut into four adjacent parts, which are read side by side. Multiplications fold the first part into 64 bytes that have the
 * same CRC, while the CRC instruction works on three streams to hide its latency. A CRC is linear, so the four results can be joined.
 */
#include "common/base/crc32c_parallel.h"

#if defined(__x86_64__)
#include "common/base/assert.h"
#include "common/base/bytes.h"

#include <immintrin.h>

#define KERNEL __attribute__((target("avx2,pclmul")))

#define FOLD_STEP_BYTES 64
#define STREAM_STEP_BYTES 32
#define STEP_BYTES (FOLD_STEP_BYTES + 3 * STREAM_STEP_BYTES)
#define PREFETCH_STEPS 16
#define PREFERRED_BYTES_MIN 4096 /* below this, joining the parts costs what they save */

/* shift_factor(9) and shift_factor(8), which move the halves of a vector 64 bytes ahead. */
#define FOLD_FACTOR_LOW 0x740eef02
#define FOLD_FACTOR_HIGH 0x9e4addf8

/* a * b * x^33 modulo the polynomial. All values are bit-reflected. */
KERNEL static uint32_t multiply(uint32_t a, uint32_t b)
{
    const __m128i product = _mm_clmulepi64_si128(_mm_cvtsi64_si128(a), _mm_cvtsi64_si128(b), 0);
    return (uint32_t)_mm_crc32_u64(0, (uint64_t)_mm_cvtsi128_si64(product));
}

/* x^(64 * words - 33). With this factor, multiply() advances a state over that many words of zeros. */
KERNEL static uint32_t shift_factor(uint64_t words)
{
    ASSERT(words > 0);
    uint32_t factor = 1; /* x^31, for the highest bit of `words` */
    for (int bit = 62 - __builtin_clzll(words); bit >= 0; bit--) {
        factor = multiply(factor, factor);
        if ((words >> bit & 1) != 0) {
            factor = (uint32_t)_mm_crc32_u64(factor, 0);
        }
    }
    return factor;
}

KERNEL static inline __m128i vector_load(const uint8_t *at)
{
    return _mm_loadu_si128((const __m128i *)(const void *)at);
}

KERNEL static inline __m128i vector_fold(__m128i sum, const uint8_t *next)
{
    const __m128i factors = _mm_set_epi64x(FOLD_FACTOR_HIGH, FOLD_FACTOR_LOW);
    return _mm_clmulepi64_si128(sum, factors, 0x00) ^ vector_load(next) ^ _mm_clmulepi64_si128(sum, factors, 0x11);
}

KERNEL static inline uint64_t vector_crc(uint64_t state, __m128i vector)
{
    state = _mm_crc32_u64(state, (uint64_t)_mm_extract_epi64(vector, 0));
    return _mm_crc32_u64(state, (uint64_t)_mm_extract_epi64(vector, 1));
}

/* The address may lie past the input, which a prefetch allows but pointer arithmetic does not. */
static inline void prefetch(const uint8_t *at, size_t step_bytes)
{
    __builtin_prefetch((const void *)((uintptr_t)at + PREFETCH_STEPS * step_bytes));
}

KERNEL static inline uint64_t stream_step(uint64_t state, const uint8_t *at)
{
    prefetch(at, STREAM_STEP_BYTES);
    state = _mm_crc32_u64(state, load_le64(at));
    state = _mm_crc32_u64(state, load_le64(at + 8));
    state = _mm_crc32_u64(state, load_le64(at + 16));
    return _mm_crc32_u64(state, load_le64(at + 24));
}

/* Reads FOLD_STEP_BYTES + steps * STEP_BYTES bytes. */
KERNEL static uint32_t steps_run(uint32_t state, const uint8_t *fold_at, size_t steps)
{
    const size_t stream_bytes = steps * STREAM_STEP_BYTES;
    const uint32_t stream_factor = shift_factor(stream_bytes / 8);
    const uint8_t *stream_at = fold_at + (steps + 1) * FOLD_STEP_BYTES;
    __m128i sum0 = vector_load(fold_at) ^ _mm_cvtsi64_si128(state);
    __m128i sum1 = vector_load(fold_at + 16);
    __m128i sum2 = vector_load(fold_at + 32);
    __m128i sum3 = vector_load(fold_at + 48);
    uint64_t stream0 = 0;
    uint64_t stream1 = 0;
    uint64_t stream2 = 0;
    for (; steps > 0; steps--, stream_at += STREAM_STEP_BYTES) {
        fold_at += FOLD_STEP_BYTES;
        prefetch(fold_at, FOLD_STEP_BYTES);
        sum0 = vector_fold(sum0, fold_at);
        sum1 = vector_fold(sum1, fold_at + 16);
        sum2 = vector_fold(sum2, fold_at + 32);
        sum3 = vector_fold(sum3, fold_at + 48);
        stream0 = stream_step(stream0, stream_at);
        stream1 = stream_step(stream1, stream_at + stream_bytes);
        stream2 = stream_step(stream2, stream_at + 2 * stream_bytes);
    }
    state = (uint32_t)vector_crc(vector_crc(vector_crc(vector_crc(0, sum0), sum1), sum2), sum3);
    state = multiply(state, stream_factor) ^ (uint32_t)stream0;
    state = multiply(state, stream_factor) ^ (uint32_t)stream1;
    return multiply(state, stream_factor) ^ (uint32_t)stream2;
}

bool crc32c_parallel_is_preferred(size_t len)
{
    /* With these features, ISA-L multiplies 64 bytes at once. */
    return len >= PREFERRED_BYTES_MIN && !(__builtin_cpu_supports("avx512f") && __builtin_cpu_supports("vpclmulqdq"));
}

size_t crc32c_parallel_advance(uint32_t *state, const uint8_t *bytes, size_t len)
{
    /* Processors from before AVX2 multiply too slowly. */
    if (len < FOLD_STEP_BYTES + STEP_BYTES || !__builtin_cpu_supports("avx2") || !__builtin_cpu_supports("pclmul")) {
        return 0;
    }
    const size_t steps = (len - FOLD_STEP_BYTES) / STEP_BYTES;
    *state = steps_run(*state, bytes, steps);
    return FOLD_STEP_BYTES + steps * STEP_BYTES;
}

#else

bool crc32c_parallel_is_preferred(size_t len)
{
    (void)len;
    return false;
}

size_t crc32c_parallel_advance(uint32_t *state, const uint8_t *bytes, size_t len)
{
    (void)state;
    (void)bytes;
    (void)len;
    return 0;
}

#endif
