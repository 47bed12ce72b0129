/*
 * hash_words - loads one block from each lane and transposes them, so that words[i] holds word i of every lane.
 *
 * The loops are unrolled explicitly, because gcc at -O2 would keep their arrays in memory.
 */
#ifndef COMMON_BASE_CRYPTO_HASH_WORDS_H
#define COMMON_BASE_CRYPTO_HASH_WORDS_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define HASH_INLINE   __attribute__((always_inline)) static inline
#define HASH_UNROLLED _Pragma("GCC unroll 16")

typedef uint32_t hash_vec4 __attribute__((vector_size(16)));
typedef uint32_t hash_vec8 __attribute__((vector_size(32)));
typedef uint32_t hash_vec16 __attribute__((vector_size(64)));

/* Hides a table's values from gcc, which would build each vector from an immediate, on execution ports that the hash needs. */
HASH_INLINE const uint32_t *hash_words_in_memory(const uint32_t *constants)
{
    __asm__ volatile("" : "+r"(constants));
    return constants;
}

HASH_INLINE void hash_words_load4(const uint8_t *const *at, size_t offset, hash_vec4 words[16])
{
    HASH_UNROLLED
    for (size_t first = 0; first < 16; first += 4) {
        hash_vec4 rows[4];
        HASH_UNROLLED
        for (size_t lane = 0; lane < 4; lane++) {
            memcpy(&rows[lane], at[lane] + offset + 4 * first, sizeof(rows[lane]));
        }
        const hash_vec4 low01 = __builtin_shufflevector(rows[0], rows[1], 0, 4, 1, 5);
        const hash_vec4 low23 = __builtin_shufflevector(rows[2], rows[3], 0, 4, 1, 5);
        const hash_vec4 high01 = __builtin_shufflevector(rows[0], rows[1], 2, 6, 3, 7);
        const hash_vec4 high23 = __builtin_shufflevector(rows[2], rows[3], 2, 6, 3, 7);
        words[first] = __builtin_shufflevector(low01, low23, 0, 1, 4, 5);
        words[first + 1] = __builtin_shufflevector(low01, low23, 2, 3, 6, 7);
        words[first + 2] = __builtin_shufflevector(high01, high23, 0, 1, 4, 5);
        words[first + 3] = __builtin_shufflevector(high01, high23, 2, 3, 6, 7);
    }
}

#ifdef __x86_64__
#include <immintrin.h>

#define HASH_TARGET_AVX2   __attribute__((target("avx2")))
#define HASH_TARGET_AVX512 __attribute__((target("avx512f,avx512vl,avx512bw")))

/* Any bitwise function of three vectors in one instruction of AVX-512. `function` is a macro, which here yields its own truth table. */
#define HASH_TRUTH_TABLE(function) (function(0xf0, 0xcc, 0xaa) & 0xff)
#define HASH_TERNARY4(function, x, y, z)                                                                                                   \
    ((hash_vec4)_mm_ternarylogic_epi32((__m128i)(x), (__m128i)(y), (__m128i)(z), HASH_TRUTH_TABLE(function)))
#define HASH_TERNARY8(function, x, y, z)                                                                                                   \
    ((hash_vec8)_mm256_ternarylogic_epi32((__m256i)(x), (__m256i)(y), (__m256i)(z), HASH_TRUTH_TABLE(function)))
#define HASH_TERNARY16(function, x, y, z)                                                                                                  \
    ((hash_vec16)_mm512_ternarylogic_epi32((__m512i)(x), (__m512i)(y), (__m512i)(z), HASH_TRUTH_TABLE(function)))

/* Works like hash_words_load4() in each half of a register. */
HASH_TARGET_AVX2 HASH_INLINE void hash_words_load8(const uint8_t *const *at, size_t offset, hash_vec8 words[16])
{
    HASH_UNROLLED
    for (size_t first = 0; first < 16; first += 4) {
        __m256i rows[4];
        HASH_UNROLLED
        for (size_t lane = 0; lane < 4; lane++) {
            const void *low_half = at[lane] + offset + 4 * first;
            const void *high_half = at[lane + 4] + offset + 4 * first;
            rows[lane] = _mm256_loadu2_m128i(high_half, low_half);
        }
        const __m256i low01 = _mm256_unpacklo_epi32(rows[0], rows[1]);
        const __m256i low23 = _mm256_unpacklo_epi32(rows[2], rows[3]);
        const __m256i high01 = _mm256_unpackhi_epi32(rows[0], rows[1]);
        const __m256i high23 = _mm256_unpackhi_epi32(rows[2], rows[3]);
        words[first] = (hash_vec8)_mm256_unpacklo_epi64(low01, low23);
        words[first + 1] = (hash_vec8)_mm256_unpackhi_epi64(low01, low23);
        words[first + 2] = (hash_vec8)_mm256_unpacklo_epi64(high01, high23);
        words[first + 3] = (hash_vec8)_mm256_unpackhi_epi64(high01, high23);
    }
}

/* Interleaves the upper eight rows with the lower eight. Doing so four times transposes the square. */
HASH_TARGET_AVX512 HASH_INLINE void hash_words_interleave(const hash_vec16 source[16], hash_vec16 target[16])
{
    HASH_UNROLLED
    for (size_t i = 0; i < 8; i++) {
        target[2 * i] = __builtin_shufflevector(source[i], source[i + 8], 0, 16, 1, 17, 2, 18, 3, 19, 4, 20, 5, 21, 6, 22, 7, 23);
        target[2 * i + 1] = __builtin_shufflevector(source[i], source[i + 8], 8, 24, 9, 25, 10, 26, 11, 27, 12, 28, 13, 29, 14, 30, 15, 31);
    }
}

HASH_TARGET_AVX512 HASH_INLINE void hash_words_load16(const uint8_t *const *at, size_t offset, hash_vec16 words[16])
{
    hash_vec16 rows[16];
    HASH_UNROLLED
    for (size_t lane = 0; lane < 16; lane++) {
        words[lane] = (hash_vec16)_mm512_loadu_si512(at[lane] + offset);
    }
    hash_words_interleave(words, rows);
    hash_words_interleave(rows, words);
    hash_words_interleave(words, rows);
    hash_words_interleave(rows, words);
}
#endif

#endif
