/* The compression function of SHA-256 (FIPS 180-4, 6.2.2) in vector lanes. A single stream is left to OpenSSL. */
#include "common/base/assert.h"
#include "common/base/crypto/hash_kernel.h"
#include "common/base/crypto/hash_words.h"

#define OPENSSL_SUPPRESS_DEPRECATED /* EVP cannot continue from a state that was computed elsewhere. */
#include <openssl/sha.h>

static void sha256_plain(uint32_t (*state)[HASH_LANES_MAX], const uint8_t *const *at, size_t blocks)
{
    SHA256_CTX context;
    ASSERT(SHA256_Init(&context) == 1);
    for (size_t i = 0; i < 8; i++) {
        context.h[i] = state[i][0];
    }
    ASSERT(SHA256_Update(&context, at[0], blocks * HASH_BLOCK_BYTES) == 1 && context.num == 0);
    for (size_t i = 0; i < 8; i++) {
        state[i][0] = context.h[i];
    }
}

#ifdef __x86_64__
#include <cpuid.h>
#include <stdatomic.h>

/* The fractional parts of the cube roots of the first 64 primes. */
static const uint32_t sha256_roots[64] = {
    0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5, 0xd807aa98, 0x12835b01, 0x243185be,
    0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174, 0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa,
    0x5cb0a9dc, 0x76f988da, 0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967, 0x27b70a85,
    0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85, 0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3,
    0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070, 0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f,
    0x682e6ff3, 0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2,
};

#define SHA_XOR(x, y, z)                         ((x) ^ (y) ^ (z))
#define SHA_CHOOSE(x, y, z)                      ((z) ^ ((x) & ((y) ^ (z))))
#define SHA_MAJORITY(x, y, z)                    ((y) ^ (((x) ^ (y)) & ((y) ^ (z))))
#define SHA_APPLY(function, x, y, z)             function(x, y, z)
#define SHA_ROTATE(x, bits)                      ((x) >> (bits) | (x) << (32 - (bits)))
#define SHA_BIG_SIGMA(apply, x, r0, r1, r2)      apply(SHA_XOR, SHA_ROTATE(x, r0), SHA_ROTATE(x, r1), SHA_ROTATE(x, r2))
#define SHA_SMALL_SIGMA(apply, x, r0, r1, shift) apply(SHA_XOR, SHA_ROTATE(x, r0), SHA_ROTATE(x, r1), (x) >> (shift))

/* Working variable n (0 is a, 7 is h) in step i. The names move through the array, so that the values need not. */
#define SHA_VAR(n)  working[(16 + (n)-i) % 8]
#define SHA_WORD(n) words[(i + (n)) % 16]

#define SHA_STEP(apply, root)                                                                                                              \
    SHA_VAR(7) += SHA_WORD(0) + (root);                                                                                                    \
    SHA_VAR(7) += apply(SHA_CHOOSE, SHA_VAR(4), SHA_VAR(5), SHA_VAR(6)) + SHA_BIG_SIGMA(apply, SHA_VAR(4), 6, 11, 25);                     \
    SHA_VAR(3) += SHA_VAR(7);                                                                                                              \
    SHA_VAR(7) += apply(SHA_MAJORITY, SHA_VAR(0), SHA_VAR(1), SHA_VAR(2)) + SHA_BIG_SIGMA(apply, SHA_VAR(0), 2, 13, 22)

/* Replaces the word of this step with the one that is needed 16 steps later. */
#define SHA_SCHEDULE(apply)                                                                                                                \
    SHA_WORD(0) += SHA_SMALL_SIGMA(apply, SHA_WORD(1), 7, 18, 3) + SHA_WORD(9) + SHA_SMALL_SIGMA(apply, SHA_WORD(14), 17, 19, 10)

#define SHA_KERNEL(name, target, vector, load, apply)                                                                                      \
    target static void name(uint32_t(*state)[HASH_LANES_MAX], const uint8_t *const *at, size_t blocks)                                     \
    {                                                                                                                                      \
        for (size_t offset = 0; offset < blocks * HASH_BLOCK_BYTES; offset += HASH_BLOCK_BYTES) {                                          \
            vector words[16], working[8];                                                                                                  \
            load(at, offset, words);                                                                                                       \
            HASH_UNROLLED                                                                                                                  \
            for (size_t i = 0; i < 8; i++) {                                                                                               \
                working[i] = *(vector##_unaligned *)state[i];                                                                              \
            }                                                                                                                              \
            const uint32_t *roots = hash_words_in_memory(sha256_roots);                                                                    \
            for (size_t first = 0; first < 48; first += 16) {                                                                              \
                HASH_UNROLLED                                                                                                              \
                for (size_t i = 0; i < 16; i++) {                                                                                          \
                    SHA_STEP(apply, roots[first + i]);                                                                                     \
                    SHA_SCHEDULE(apply);                                                                                                   \
                }                                                                                                                          \
            }                                                                                                                              \
            HASH_UNROLLED                                                                                                                  \
            for (size_t i = 0; i < 16; i++) {                                                                                              \
                SHA_STEP(apply, roots[48 + i]);                                                                                            \
            }                                                                                                                              \
            HASH_UNROLLED                                                                                                                  \
            for (size_t i = 0; i < 8; i++) {                                                                                               \
                *(vector##_unaligned *)state[i] += working[i];                                                                             \
            }                                                                                                                              \
        }                                                                                                                                  \
    }

typedef hash_vec8 hash_vec8_unaligned __attribute__((aligned(4), may_alias));
typedef hash_vec16 hash_vec16_unaligned __attribute__((aligned(4), may_alias));

#define BIG_ENDIAN_ORDER _mm_setr_epi8(3, 2, 1, 0, 7, 6, 5, 4, 11, 10, 9, 8, 15, 14, 13, 12)

HASH_TARGET_AVX2 HASH_INLINE void big_endian_load8(const uint8_t *const *at, size_t offset, hash_vec8 words[16])
{
    hash_words_load8(at, offset, words);
    HASH_UNROLLED
    for (size_t i = 0; i < 16; i++) {
        words[i] = (hash_vec8)_mm256_shuffle_epi8((__m256i)words[i], _mm256_broadcastsi128_si256(BIG_ENDIAN_ORDER));
    }
}

HASH_TARGET_AVX512 HASH_INLINE void big_endian_load16(const uint8_t *const *at, size_t offset, hash_vec16 words[16])
{
    hash_words_load16(at, offset, words);
    HASH_UNROLLED
    for (size_t i = 0; i < 16; i++) {
        words[i] = (hash_vec16)_mm512_shuffle_epi8((__m512i)words[i], _mm512_broadcast_i32x4(BIG_ENDIAN_ORDER));
    }
}

SHA_KERNEL(sha256_eight_avx2, HASH_TARGET_AVX2, hash_vec8, big_endian_load8, SHA_APPLY)
SHA_KERNEL(sha256_eight_avx512, HASH_TARGET_AVX512, hash_vec8, big_endian_load8, HASH_TERNARY8)
SHA_KERNEL(sha256_sixteen_avx512, HASH_TARGET_AVX512, hash_vec16, big_endian_load16, HASH_TERNARY16)

/* The answer is kept, because CPUID takes microseconds in a virtual machine. clang 14's __builtin_cpu_supports() lacks this feature. */
static bool has_sha_instructions(void)
{
    enum { UNKNOWN, ABSENT, PRESENT };
    static atomic_int answer = UNKNOWN;
    if (atomic_load(&answer) == UNKNOWN) {
        unsigned eax, ebx, ecx, edx;
        const bool is_present = __get_cpuid_count(7, 0, &eax, &ebx, &ecx, &edx) && (ebx & bit_SHA) != 0;
        atomic_store(&answer, is_present ? PRESENT : ABSENT);
    }
    return atomic_load(&answer) == PRESENT;
}
#endif

enum { PLAIN, EIGHT_AVX2, EIGHT_AVX512, SIXTEEN_AVX512 };

const struct hash_kernel sha256_kernels[] = {
    [PLAIN] = { sha256_plain, 1, HASH_BASELINE },
#ifdef __x86_64__
    [EIGHT_AVX2] = { sha256_eight_avx2, 8, HASH_AVX2 },
    [EIGHT_AVX512] = { sha256_eight_avx512, 8, HASH_AVX512 },
    [SIXTEEN_AVX512] = { sha256_sixteen_avx512, 16, HASH_AVX512 },
#endif
    { .run = NULL },
};

const struct hash_kernel *sha256_kernel_for(size_t stream_count)
{
    if (stream_count == 1) {
        return &sha256_kernels[PLAIN];
    }
#ifdef __x86_64__
    const bool has_avx512 = hash_instructions_supported(HASH_AVX512);
    if (has_sha_instructions()) { /* OpenSSL uses them, and is then about as fast as eight full lanes. */
        return &sha256_kernels[has_avx512 && stream_count >= 12 ? SIXTEEN_AVX512 : PLAIN];
    }
    if (has_avx512) {
        return &sha256_kernels[stream_count <= 8 ? EIGHT_AVX512 : SIXTEEN_AVX512];
    }
    if (stream_count >= 3 && hash_instructions_supported(HASH_AVX2)) {
        return &sha256_kernels[EIGHT_AVX2];
    }
#endif
    return &sha256_kernels[PLAIN];
}
