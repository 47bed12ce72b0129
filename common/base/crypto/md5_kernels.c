/* The compression function of MD5 (RFC 1321), written once for numbers and for vectors of them. */
#include "common/base/bytes.h"
#include "common/base/crypto/hash_kernel.h"
#include "common/base/crypto/hash_words.h"

/* floor(2^32 |sin(i + 1)|), RFC 1321 3.4 */
static const uint32_t md5_sines[64] = {
    0xd76aa478, 0xe8c7b756, 0x242070db, 0xc1bdceee, 0xf57c0faf, 0x4787c62a, 0xa8304613, 0xfd469501, 0x698098d8, 0x8b44f7af, 0xffff5bb1,
    0x895cd7be, 0x6b901122, 0xfd987193, 0xa679438e, 0x49b40821, 0xf61e2562, 0xc040b340, 0x265e5a51, 0xe9b6c7aa, 0xd62f105d, 0x02441453,
    0xd8a1e681, 0xe7d3fbc8, 0x21e1cde6, 0xc33707d6, 0xf4d50d87, 0x455a14ed, 0xa9e3e905, 0xfcefa3f8, 0x676f02d9, 0x8d2a4c8a, 0xfffa3942,
    0x8771f681, 0x6d9d6122, 0xfde5380c, 0xa4beea44, 0x4bdecfa9, 0xf6bb4b60, 0xbebfbc70, 0x289b7ec6, 0xeaa127fa, 0xd4ef3085, 0x04881d05,
    0xd9d4d039, 0xe6db99e5, 0x1fa27cf8, 0xc4ac5665, 0xf4292244, 0x432aff97, 0xab9423a7, 0xfc93a039, 0x655b59c3, 0x8f0ccc92, 0xffeff47d,
    0x85845dd1, 0x6fa87e4f, 0xfe2ce6e0, 0xa3014314, 0x4e0811a1, 0xf7537e82, 0xbd3af235, 0x2ad7d2bb, 0xeb86d391,
};

/* A step waits for b, which the step before it made, so b enters each function as late as possible. */
#define MD5_F(d, c, b) ((d) ^ ((b) & ((c) ^ (d))))
#define MD5_G(d, c, b) (((c) & ~(d)) | ((b) & (d)))
#define MD5_H(d, c, b) ((b) ^ ((c) ^ (d)))
#define MD5_I(d, c, b) ((c) ^ ((b) | ~(d)))

/* These add the function f to a. The terms of G share no bit, so they can be added separately, and the first need not wait for b. */
#define MD5_MIX(f, a, b, c, d) MD5_MIX_##f(a, b, c, d)
#define MD5_MIX_F(a, b, c, d)  (a) += MD5_F(d, c, b)
#define MD5_MIX_G(a, b, c, d)                                                                                                              \
    (a) += (c) & ~(d);                                                                                                                     \
    MD5_SUM_READY(a);                                                                                                                      \
    (a) += (b) & (d)
#define MD5_MIX_H(a, b, c, d)            (a) += MD5_H(d, c, b)
#define MD5_MIX_I(a, b, c, d)            (a) += MD5_I(d, c, b)
#define MD5_MIX_TERNARY4(f, a, b, c, d)  (a) += HASH_TERNARY4(MD5_##f, d, c, b)
#define MD5_MIX_TERNARY8(f, a, b, c, d)  (a) += HASH_TERNARY8(MD5_##f, d, c, b)
#define MD5_MIX_TERNARY16(f, a, b, c, d) (a) += HASH_TERNARY16(MD5_##f, d, c, b)

/* MD5_SUM_READY keeps the compiler from reordering the sum, which would take a sixth longer. */
#define MD5_STEP(mix, f, a, b, c, d, word, i, turn)                                                                                        \
    (a) += words[(word)&15] + sines[i];                                                                                                    \
    MD5_SUM_READY(a);                                                                                                                      \
    mix(f, a, b, c, d);                                                                                                                    \
    (a) = ((a) << (turn) | (a) >> (32 - (turn))) + (b)

/* Sixteen steps, which take the words at first, first + stride, ... modulo 16. */
#define MD5_ROUND(mix, f, step, first, stride, t0, t1, t2, t3)                                                                             \
    HASH_UNROLLED                                                                                                                          \
    for (unsigned i = 0; i < 16; i += 4) {                                                                                                 \
        MD5_STEP(mix, f, a, b, c, d, (first) + i * (stride), (step) + i, t0);                                                              \
        MD5_STEP(mix, f, d, a, b, c, (first) + (i + 1) * (stride), (step) + i + 1, t1);                                                    \
        MD5_STEP(mix, f, c, d, a, b, (first) + (i + 2) * (stride), (step) + i + 2, t2);                                                    \
        MD5_STEP(mix, f, b, c, d, a, (first) + (i + 3) * (stride), (step) + i + 3, t3);                                                    \
    }

#define MD5_KERNEL(name, target, vector, load, mix)                                                                                        \
    target static void name(uint32_t(*state)[HASH_LANES_MAX], const uint8_t *const *at, size_t blocks)                                     \
    {                                                                                                                                      \
        vector a, b, c, d;                                                                                                                 \
        memcpy(&a, state[0], sizeof(a));                                                                                                   \
        memcpy(&b, state[1], sizeof(b));                                                                                                   \
        memcpy(&c, state[2], sizeof(c));                                                                                                   \
        memcpy(&d, state[3], sizeof(d));                                                                                                   \
        for (size_t offset = 0; offset < blocks * HASH_BLOCK_BYTES; offset += HASH_BLOCK_BYTES) {                                          \
            const uint32_t *sines = hash_words_in_memory(md5_sines);                                                                       \
            vector words[16], a0 = a, b0 = b, c0 = c, d0 = d;                                                                              \
            load(at, offset, words);                                                                                                       \
            MD5_ROUND(mix, F, 0, 0, 1, 7, 12, 17, 22)                                                                                      \
            MD5_ROUND(mix, G, 16, 1, 5, 5, 9, 14, 20)                                                                                      \
            MD5_ROUND(mix, H, 32, 5, 3, 4, 11, 16, 23)                                                                                     \
            MD5_ROUND(mix, I, 48, 0, 7, 6, 10, 15, 21)                                                                                     \
            a += a0;                                                                                                                       \
            b += b0;                                                                                                                       \
            c += c0;                                                                                                                       \
            d += d0;                                                                                                                       \
        }                                                                                                                                  \
        memcpy(state[0], &a, sizeof(a));                                                                                                   \
        memcpy(state[1], &b, sizeof(b));                                                                                                   \
        memcpy(state[2], &c, sizeof(c));                                                                                                   \
        memcpy(state[3], &d, sizeof(d));                                                                                                   \
    }

HASH_INLINE void words_load_plain(const uint8_t *const *at, size_t offset, uint32_t words[16])
{
    HASH_UNROLLED
    for (size_t i = 0; i < 16; i++) {
        words[i] = load_le32(at[0] + offset + 4 * i);
    }
}

#define MD5_SUM_READY(sum) __asm__("" : "+r"(sum))
MD5_KERNEL(md5_plain, , uint32_t, words_load_plain, MD5_MIX)

#undef MD5_SUM_READY
#if defined(__x86_64__)
#define MD5_SUM_READY(sum) __asm__("" : "+v"(sum))
#elif defined(__aarch64__)
#define MD5_SUM_READY(sum) __asm__("" : "+w"(sum))
#else
#define MD5_SUM_READY(sum)
#endif

MD5_KERNEL(md5_four, , hash_vec4, hash_words_load4, MD5_MIX) /* every 64-bit processor has such vectors */

#ifdef __x86_64__
HASH_INLINE void words_load_single(const uint8_t *const *at, size_t offset, hash_vec4 words[16])
{
    HASH_UNROLLED
    for (size_t i = 0; i < 16; i++) {
        words[i] = (hash_vec4){ load_le32(at[0] + offset + 4 * i) };
    }
}

MD5_KERNEL(md5_four_avx2, HASH_TARGET_AVX2, hash_vec4, hash_words_load4, MD5_MIX)
MD5_KERNEL(md5_eight_avx2, HASH_TARGET_AVX2, hash_vec8, hash_words_load8, MD5_MIX)
MD5_KERNEL(md5_one_avx512, HASH_TARGET_AVX512, hash_vec4, words_load_single, MD5_MIX_TERNARY4)
MD5_KERNEL(md5_four_avx512, HASH_TARGET_AVX512, hash_vec4, hash_words_load4, MD5_MIX_TERNARY4)
MD5_KERNEL(md5_eight_avx512, HASH_TARGET_AVX512, hash_vec8, hash_words_load8, MD5_MIX_TERNARY8)
MD5_KERNEL(md5_sixteen_avx512, HASH_TARGET_AVX512, hash_vec16, hash_words_load16, MD5_MIX_TERNARY16)
#endif

enum { PLAIN, FOUR, FOUR_AVX2, EIGHT_AVX2, ONE_AVX512, FOUR_AVX512, EIGHT_AVX512, SIXTEEN_AVX512 };

const struct hash_kernel md5_kernels[] = {
    [PLAIN] = { md5_plain, 1, HASH_BASELINE },
    [FOUR] = { md5_four, 4, HASH_BASELINE },
#ifdef __x86_64__
    [FOUR_AVX2] = { md5_four_avx2, 4, HASH_AVX2 },
    [EIGHT_AVX2] = { md5_eight_avx2, 8, HASH_AVX2 },
    [ONE_AVX512] = { md5_one_avx512, 1, HASH_AVX512 },
    [FOUR_AVX512] = { md5_four_avx512, 4, HASH_AVX512 },
    [EIGHT_AVX512] = { md5_eight_avx512, 8, HASH_AVX512 },
    [SIXTEEN_AVX512] = { md5_sixteen_avx512, 16, HASH_AVX512 },
#endif
    { .run = NULL },
};

const struct hash_kernel *md5_kernel_for(size_t stream_count)
{
#ifdef __x86_64__
    if (hash_instructions_supported(HASH_AVX512)) {
        if (stream_count == 1) { /* This saves instructions, but on some of AMD's processors each vector instruction takes two cycles. */
            return &md5_kernels[__builtin_cpu_is("intel") ? ONE_AVX512 : PLAIN];
        }
        if (stream_count <= 4) {
            return &md5_kernels[FOUR_AVX512];
        }
        return &md5_kernels[stream_count <= 8 ? EIGHT_AVX512 : SIXTEEN_AVX512];
    }
    if (stream_count > 1 && hash_instructions_supported(HASH_AVX2)) {
        return &md5_kernels[stream_count <= 4 ? FOUR_AVX2 : EIGHT_AVX2];
    }
#endif
    return &md5_kernels[stream_count == 1 ? PLAIN : FOUR];
}
