#include "common/base/crypto/md5_lanes.h"

#include "common/base/assert.h"
#include "common/base/bytes.h"

/* floor(2^32 |sin(i + 1)|), RFC 1321 3.4 */
static const uint32_t md5_sines[64] = {
    0xd76aa478, 0xe8c7b756, 0x242070db, 0xc1bdceee, 0xf57c0faf, 0x4787c62a, 0xa8304613, 0xfd469501,
    0x698098d8, 0x8b44f7af, 0xffff5bb1, 0x895cd7be, 0x6b901122, 0xfd987193, 0xa679438e, 0x49b40821,
    0xf61e2562, 0xc040b340, 0x265e5a51, 0xe9b6c7aa, 0xd62f105d, 0x02441453, 0xd8a1e681, 0xe7d3fbc8,
    0x21e1cde6, 0xc33707d6, 0xf4d50d87, 0x455a14ed, 0xa9e3e905, 0xfcefa3f8, 0x676f02d9, 0x8d2a4c8a,
    0xfffa3942, 0x8771f681, 0x6d9d6122, 0xfde5380c, 0xa4beea44, 0x4bdecfa9, 0xf6bb4b60, 0xbebfbc70,
    0x289b7ec6, 0xeaa127fa, 0xd4ef3085, 0x04881d05, 0xd9d4d039, 0xe6db99e5, 0x1fa27cf8, 0xc4ac5665,
    0xf4292244, 0x432aff97, 0xab9423a7, 0xfc93a039, 0x655b59c3, 0x8f0ccc92, 0xffeff47d, 0x85845dd1,
    0x6fa87e4f, 0xfe2ce6e0, 0xa3014314, 0x4e0811a1, 0xf7537e82, 0xbd3af235, 0x2ad7d2bb, 0xeb86d391,
};

/* ---- one block, whatever the words are: numbers, or vectors of them ---- */

/*
 * A step waits for b, which the one before it made: so b comes in last, after all that can be added without it. Left to themselves
 * compilers put the sum in an order of their own, which takes a sixth longer in lanes; MD5_SUM_READY says that this part is to be done.
 */
#define MD5_F(a, b, c, d) (a) += (d) ^ ((b) & ((c) ^ (d)))
#define MD5_G(a, b, c, d)   \
    (a) += (c) & ~(d);      \
    MD5_SUM_READY(a);       \
    (a) += (b) & (d) /* no bit is in both: the sum is the union */
#define MD5_H(a, b, c, d) (a) += (b) ^ ((c) ^ (d))
#define MD5_I(a, b, c, d) (a) += (c) ^ ((b) | ~(d))

#define MD5_STEP(f, a, b, c, d, word, i, turn)   \
    (a) += (word) + md5_sines[i];                \
    MD5_SUM_READY(a);                            \
    f(a, b, c, d);                               \
    (a) = ((a) << (turn) | (a) >> (32 - (turn))) + (b)

/* Steps i to i + 3; the words are those at first, first + stride, ... modulo 16. */
#define MD5_FOUR(f, i, first, stride, t0, t1, t2, t3)                              \
    MD5_STEP(f, a, b, c, d, words[(first) & 15], i, t0);                           \
    MD5_STEP(f, d, a, b, c, words[((first) + (stride)) & 15], (i) + 1, t1);        \
    MD5_STEP(f, c, d, a, b, words[((first) + 2 * (stride)) & 15], (i) + 2, t2);    \
    MD5_STEP(f, b, c, d, a, words[((first) + 3 * (stride)) & 15], (i) + 3, t3)

#define MD5_ROUND(f, i, first, stride, t0, t1, t2, t3)                         \
    MD5_FOUR(f, i, first, stride, t0, t1, t2, t3);                             \
    MD5_FOUR(f, (i) + 4, (first) + 4 * (stride), stride, t0, t1, t2, t3);      \
    MD5_FOUR(f, (i) + 8, (first) + 8 * (stride), stride, t0, t1, t2, t3);      \
    MD5_FOUR(f, (i) + 12, (first) + 12 * (stride), stride, t0, t1, t2, t3)

#define MD5_BLOCK()                             \
    MD5_ROUND(MD5_F, 0, 0, 1, 7, 12, 17, 22);   \
    MD5_ROUND(MD5_G, 16, 1, 5, 5, 9, 14, 20);   \
    MD5_ROUND(MD5_H, 32, 5, 3, 4, 11, 16, 23);  \
    MD5_ROUND(MD5_I, 48, 0, 7, 6, 10, 15, 21)

#define MD5_SUM_READY(sum) __asm__("" : "+r"(sum))

static void md5_blocks(struct md5_stream *stream, const uint8_t *at, size_t blocks)
{
    uint32_t a = stream->state[0], b = stream->state[1], c = stream->state[2], d = stream->state[3];
    for (; blocks > 0; blocks--, at += MD5_BLOCK_BYTES) {
        uint32_t a0 = a, b0 = b, c0 = c, d0 = d;
        uint32_t words[16];
        for (unsigned i = 0; i < 16; i++) {
            words[i] = load_le32(at + 4 * i);
        }
        MD5_BLOCK();
        a += a0;
        b += b0;
        c += c0;
        d += d0;
    }
    stream->state[0] = a;
    stream->state[1] = b;
    stream->state[2] = c;
    stream->state[3] = d;
}

/* ---- a block of each lane ---- */

#undef MD5_SUM_READY
#if defined(__x86_64__)
#define MD5_SUM_READY(sum) __asm__("" : "+x"(sum))
#elif defined(__aarch64__)
#define MD5_SUM_READY(sum) __asm__("" : "+w"(sum))
#else
#define MD5_SUM_READY(sum)
#endif

typedef uint32_t md5_vec4 __attribute__((vector_size(16)));
typedef uint32_t md5_vec8 __attribute__((vector_size(32)));
typedef uint32_t md5_vec16 __attribute__((vector_size(64)));

/* Word i of each of four lanes into part `quad` of words[i], for four i from `first` on: a transposed square. */
#define MD5_SQUARE(quad, first)                                                                     \
    do {                                                                                            \
        md5_vec4 r[4], low[2], high[2], out[4];                                                     \
        memcpy(&r[0], at[4 * (quad)] + offset + 4 * (first), sizeof(r[0]));                         \
        memcpy(&r[1], at[4 * (quad) + 1] + offset + 4 * (first), sizeof(r[1]));                     \
        memcpy(&r[2], at[4 * (quad) + 2] + offset + 4 * (first), sizeof(r[2]));                     \
        memcpy(&r[3], at[4 * (quad) + 3] + offset + 4 * (first), sizeof(r[3]));                     \
        low[0] = __builtin_shufflevector(r[0], r[1], 0, 4, 1, 5);                                   \
        low[1] = __builtin_shufflevector(r[2], r[3], 0, 4, 1, 5);                                   \
        high[0] = __builtin_shufflevector(r[0], r[1], 2, 6, 3, 7);                                  \
        high[1] = __builtin_shufflevector(r[2], r[3], 2, 6, 3, 7);                                  \
        out[0] = __builtin_shufflevector(low[0], low[1], 0, 1, 4, 5);                               \
        out[1] = __builtin_shufflevector(low[0], low[1], 2, 3, 6, 7);                               \
        out[2] = __builtin_shufflevector(high[0], high[1], 0, 1, 4, 5);                             \
        out[3] = __builtin_shufflevector(high[0], high[1], 2, 3, 6, 7);                             \
        for (unsigned i = 0; i < 4; i++) {                                                          \
            memcpy((uint8_t *)&words[(first) + i] + sizeof(md5_vec4) * (quad), &out[i], sizeof(out[i])); \
        }                                                                                           \
    } while (0)

/* Written out, and not as loops: gcc leaves those at -O2, and the lanes then take a fifth longer. */
#define MD5_WORDS(quad)   \
    MD5_SQUARE(quad, 0);  \
    MD5_SQUARE(quad, 4);  \
    MD5_SQUARE(quad, 8);  \
    MD5_SQUARE(quad, 12)

/* state[i][lane]; `blocks` blocks from at[lane] on. */
#define MD5_KERNEL(name, vector, lanes, attribute)                                          \
    attribute static void name(uint32_t (*state)[MD5_LANES_MAX], const uint8_t *const *at, size_t blocks) \
    {                                                                                       \
        vector a, b, c, d;                                                                  \
        memcpy(&a, state[0], sizeof(a));                                                    \
        memcpy(&b, state[1], sizeof(b));                                                    \
        memcpy(&c, state[2], sizeof(c));                                                    \
        memcpy(&d, state[3], sizeof(d));                                                    \
        for (size_t offset = 0; offset < blocks * MD5_BLOCK_BYTES; offset += MD5_BLOCK_BYTES) { \
            vector words[16], a0 = a, b0 = b, c0 = c, d0 = d;                               \
            MD5_WORDS(0);                                                                   \
            if ((lanes) >= 8) {                                                             \
                MD5_WORDS(1);                                                               \
            }                                                                               \
            if ((lanes) == 16) {                                                            \
                MD5_WORDS(2);                                                               \
                MD5_WORDS(3);                                                               \
            }                                                                               \
            MD5_BLOCK();                                                                    \
            a += a0;                                                                        \
            b += b0;                                                                        \
            c += c0;                                                                        \
            d += d0;                                                                        \
        }                                                                                   \
        memcpy(state[0], &a, sizeof(a));                                                    \
        memcpy(state[1], &b, sizeof(b));                                                    \
        memcpy(state[2], &c, sizeof(c));                                                    \
        memcpy(state[3], &d, sizeof(d));                                                    \
    }

typedef void md5_kernel(uint32_t (*state)[MD5_LANES_MAX], const uint8_t *const *at, size_t blocks);

MD5_KERNEL(md5_four, md5_vec4, 4, ) /* every 64-bit processor has these */
#ifdef __x86_64__
MD5_KERNEL(md5_eight_avx2, md5_vec8, 8, __attribute__((target("avx2"))))
/* AVX-512 turns the bits of a word, and has any function of three, in one instruction each. */
MD5_KERNEL(md5_four_avx512, md5_vec4, 4, __attribute__((target("avx512f,avx512vl"))))
MD5_KERNEL(md5_eight_avx512, md5_vec8, 8, __attribute__((target("avx512f,avx512vl"))))
MD5_KERNEL(md5_sixteen_avx512, md5_vec16, 16, __attribute__((target("avx512f,avx512vl"))))
#endif

size_t md5_lanes(void)
{
#ifdef __x86_64__
    return __builtin_cpu_supports("avx512vl") ? 16 : __builtin_cpu_supports("avx2") ? 8 : 4;
#else
    return 4;
#endif
}

/* For `count` streams, at least two; *ret_lanes may be fewer. */
static md5_kernel *md5_kernel_for(size_t count, size_t *ret_lanes)
{
    size_t lanes = md5_lanes();
    *ret_lanes = count <= 4 ? 4 : count <= 8 && lanes >= 8 ? 8 : lanes;
#ifdef __x86_64__
    if (lanes == 16) {
        return *ret_lanes == 16 ? md5_sixteen_avx512 : *ret_lanes == 8 ? md5_eight_avx512 : md5_four_avx512;
    }
    if (*ret_lanes == 8) {
        return md5_eight_avx2;
    }
#endif
    return md5_four;
}

/* ---- streams ---- */

void md5_stream_init(struct md5_stream *stream)
{
    *stream = (struct md5_stream){ .state = { 0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476 } };
}

/* The whole blocks that the first of them all have; `count` is at least 1. */
static void md5_lanes_run(struct md5_input *const *inputs, size_t count)
{
    uint32_t state[4][MD5_LANES_MAX];
    const uint8_t *at[MD5_LANES_MAX];
    size_t lanes = 1;
    md5_kernel *kernel = count > 1 ? md5_kernel_for(count, &lanes) : NULL;
    size_t used = count < lanes ? count : lanes;
    size_t blocks = SIZE_MAX;
    for (size_t i = 0; i < used; i++) {
        size_t here = inputs[i]->bytes.len / MD5_BLOCK_BYTES;
        blocks = here < blocks ? here : blocks;
    }
    if (kernel == NULL) {
        md5_blocks(inputs[0]->stream, inputs[0]->bytes.data, blocks);
    } else {
        for (size_t lane = 0; lane < lanes; lane++) { /* those left over do the first one's work, for nobody */
            const struct md5_input *input = inputs[lane < used ? lane : 0];
            at[lane] = input->bytes.data;
            for (unsigned i = 0; i < 4; i++) {
                state[i][lane] = input->stream->state[i];
            }
        }
        kernel(state, at, blocks);
        for (size_t lane = 0; lane < used; lane++) {
            for (unsigned i = 0; i < 4; i++) {
                inputs[lane]->stream->state[i] = state[i][lane];
            }
        }
    }
    for (size_t i = 0; i < used; i++) {
        inputs[i]->bytes = slice_skip(inputs[i]->bytes, blocks * MD5_BLOCK_BYTES);
    }
}

/* Into the block that is begun, as far as it goes. */
static void md5_tail_add(struct md5_stream *stream, struct slice *bytes)
{
    size_t used = stream->bytes % MD5_BLOCK_BYTES;
    size_t more = bytes->len < MD5_BLOCK_BYTES - used ? bytes->len : MD5_BLOCK_BYTES - used;
    if (more > 0) {
        memcpy(stream->tail + used, bytes->data, more);
        stream->bytes += more;
        *bytes = slice_skip(*bytes, more);
    }
    if (used + more == MD5_BLOCK_BYTES) {
        md5_blocks(stream, stream->tail, 1);
    }
}

void md5_streams_update(struct md5_input *inputs, size_t count)
{
    ASSERT(count <= MD5_LANES_MAX);
    struct md5_input *running[MD5_LANES_MAX];
    for (size_t i = 0; i < count; i++) {
        if (inputs[i].stream->bytes % MD5_BLOCK_BYTES != 0) {
            md5_tail_add(inputs[i].stream, &inputs[i].bytes);
        }
        inputs[i].stream->bytes += inputs[i].bytes.len / MD5_BLOCK_BYTES * MD5_BLOCK_BYTES;
    }
    for (;;) {
        size_t active = 0;
        for (size_t i = 0; i < count; i++) {
            if (inputs[i].bytes.len >= MD5_BLOCK_BYTES) {
                running[active++] = &inputs[i];
            }
        }
        if (active == 0) {
            break;
        }
        md5_lanes_run(running, active);
    }
    for (size_t i = 0; i < count; i++) {
        if (inputs[i].bytes.len > 0) {
            md5_tail_add(inputs[i].stream, &inputs[i].bytes);
        }
    }
}

void md5_stream_update(struct md5_stream *stream, struct slice bytes)
{
    struct md5_input input = { stream, bytes };
    md5_streams_update(&input, 1);
}

void md5_stream_final(struct md5_stream *stream, uint8_t ret_bytes[MD5_BYTES])
{
    static const uint8_t padding[MD5_BLOCK_BYTES] = { 0x80 };
    uint8_t bits[8];
    store_le64(bits, stream->bytes * 8);
    size_t used = stream->bytes % MD5_BLOCK_BYTES;
    md5_stream_update(stream, slice_of(padding, used < 56 ? 56 - used : 120 - used));
    md5_stream_update(stream, slice_of(bits, sizeof(bits)));
    for (unsigned i = 0; i < 4; i++) {
        store_le32(ret_bytes + 4 * i, stream->state[i]);
    }
}
