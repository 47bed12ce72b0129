#include "common/base/crypto/hash_lanes.h"

#include "common/base/assert.h"
#include "common/base/bytes.h"
#include "common/base/crypto/hash_kernel.h"

#define LENGTH_BYTES 8 /* at the end of the padding */

static const struct hash_algorithm {
    const struct hash_kernel *(*kernel_for)(size_t stream_count);
    void (*store_word)(void *target, uint32_t word);
    void (*store_length)(void *target, uint64_t bits);
    size_t word_count;
    uint32_t initial[HASH_STATE_WORDS_MAX];
} algorithms[HASH_KIND_COUNT] = {
    [HASH_MD5] = { md5_kernel_for, store_le32, store_le64, 4, { 0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476 } },
    [HASH_SHA256] = { sha256_kernel_for,
                      store_be32,
                      store_be64,
                      8,
                      { 0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a, 0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19 } },
};

static size_t smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

bool hash_instructions_supported(enum hash_instructions instructions)
{
#ifdef __x86_64__
    if (instructions == HASH_AVX2) {
        return __builtin_cpu_supports("avx2");
    }
    if (instructions == HASH_AVX512) {
        return __builtin_cpu_supports("avx512vl") && __builtin_cpu_supports("avx512bw");
    }
#endif
    return instructions == HASH_BASELINE;
}

size_t hash_lanes(enum hash_kind kind)
{
    return algorithms[kind].kernel_for(HASH_LANES_MAX)->lanes;
}

void hash_stream_init(struct hash_stream *stream, enum hash_kind kind)
{
    *stream = (struct hash_stream){ .kind = kind };
    memcpy(stream->state, algorithms[kind].initial, sizeof(stream->state));
}

/* Takes as many inputs as there are lanes, and consumes the whole blocks that all of them have. A NULL kernel means the fastest. */
static void lanes_run(const struct hash_kernel *kernel, struct hash_input *const *inputs, size_t count)
{
    const struct hash_algorithm *algorithm = &algorithms[inputs[0]->stream->kind];
    if (kernel == NULL) {
        kernel = algorithm->kernel_for(count);
    }
    const size_t used = smaller(count, kernel->lanes);
    _Alignas(64) uint32_t state[HASH_STATE_WORDS_MAX][HASH_LANES_MAX] = { { 0 } };
    const uint8_t *at[HASH_LANES_MAX];
    size_t blocks = SIZE_MAX;
    for (size_t lane = 0; lane < kernel->lanes; lane++) {
        const struct hash_input *input = inputs[lane < used ? lane : 0]; /* spare lanes repeat the first one's work */
        at[lane] = input->bytes.data;
        blocks = smaller(blocks, input->bytes.len / HASH_BLOCK_BYTES);
        for (size_t i = 0; i < algorithm->word_count; i++) {
            state[i][lane] = input->stream->state[i];
        }
    }
    kernel->run(state, at, blocks);
    for (size_t lane = 0; lane < used; lane++) {
        inputs[lane]->bytes = slice_skip(inputs[lane]->bytes, blocks * HASH_BLOCK_BYTES);
        for (size_t i = 0; i < algorithm->word_count; i++) {
            inputs[lane]->stream->state[i] = state[i][lane];
        }
    }
}

static void whole_blocks_run(const struct hash_kernel *kernel, struct hash_input *inputs, size_t count)
{
    for (;;) {
        struct hash_input *running[HASH_LANES_MAX];
        size_t running_count = 0;
        for (size_t i = 0; i < count; i++) {
            if (inputs[i].bytes.len >= HASH_BLOCK_BYTES) {
                running[running_count++] = &inputs[i];
            }
        }
        if (running_count == 0) {
            return;
        }
        lanes_run(kernel, running, running_count);
    }
}

/* Moves bytes into the stream's incomplete block, and hashes it if that completes it. */
static void tail_fill(struct hash_input *input)
{
    struct hash_stream *stream = input->stream;
    const size_t used = stream->bytes % HASH_BLOCK_BYTES;
    const size_t more = smaller(input->bytes.len, HASH_BLOCK_BYTES - used);
    if (more == 0) {
        return;
    }
    memcpy(stream->tail + used, input->bytes.data, more);
    stream->bytes += more;
    input->bytes = slice_skip(input->bytes, more);
    struct hash_input tail = { stream, slice_of(stream->tail, used + more) };
    whole_blocks_run(NULL, &tail, 1);
}

void hash_streams_update_with(const struct hash_kernel *kernel, struct hash_input *inputs, size_t count)
{
    ASSERT(count <= HASH_LANES_MAX);
    for (size_t i = 0; i < count; i++) {
        ASSERT(inputs[i].stream->kind == inputs[0].stream->kind);
        if (inputs[i].stream->bytes % HASH_BLOCK_BYTES != 0) {
            tail_fill(&inputs[i]);
        }
        inputs[i].stream->bytes += inputs[i].bytes.len / HASH_BLOCK_BYTES * HASH_BLOCK_BYTES;
    }
    whole_blocks_run(kernel, inputs, count);
    for (size_t i = 0; i < count; i++) {
        tail_fill(&inputs[i]);
    }
}

void hash_streams_update(struct hash_input *inputs, size_t count)
{
    hash_streams_update_with(NULL, inputs, count);
}

void hash_stream_update(struct hash_stream *stream, struct slice bytes)
{
    struct hash_input input = { stream, bytes };
    hash_streams_update(&input, 1);
}

void hash_stream_final(struct hash_stream *stream, uint8_t *ret_bytes)
{
    const struct hash_algorithm *algorithm = &algorithms[stream->kind];
    uint8_t padding[HASH_BLOCK_BYTES + LENGTH_BYTES] = { 0x80 };
    const size_t length_at = HASH_BLOCK_BYTES - (stream->bytes + LENGTH_BYTES) % HASH_BLOCK_BYTES;
    algorithm->store_length(padding + length_at, stream->bytes * 8);
    hash_stream_update(stream, slice_of(padding, length_at + LENGTH_BYTES));
    for (size_t i = 0; i < algorithm->word_count; i++) {
        algorithm->store_word(ret_bytes + 4 * i, stream->state[i]);
    }
}
