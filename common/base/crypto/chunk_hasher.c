#include "common/base/crypto/chunk_hasher.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

#define RUNS_MAX 64

struct chunk_run {
    struct buffer *buffer;
    struct slice bytes;
};

struct chunk {
    struct hash_stream stream;
    uint64_t bytes;
    size_t run_first, run_end; /* its runs that are not hashed yet */
};

struct chunk_hasher {
    struct chunk chunks[CHUNK_HASHER_CHUNKS_MAX]; /* a ring */
    uint64_t taken_count, begun_count;
    struct chunk_run runs[RUNS_MAX];
    size_t run_count;
    uint64_t begun_bytes, added_bytes, hashed_bytes;
};

static struct chunk *chunk_at(struct chunk_hasher *hasher, uint64_t index)
{
    return &hasher->chunks[index % CHUNK_HASHER_CHUNKS_MAX];
}

static void runs_release(struct chunk_hasher *hasher)
{
    while (hasher->run_count > 0) {
        buffer_unref(hasher->runs[--hasher->run_count].buffer);
    }
}

static void run_append(struct chunk_hasher *hasher, struct buffer *buffer, struct slice bytes)
{
    struct chunk *chunk = chunk_at(hasher, hasher->begun_count - 1);
    struct chunk_run *last = chunk->run_first < chunk->run_end ? &hasher->runs[chunk->run_end - 1] : NULL;
    if (last != NULL && last->buffer == buffer && last->bytes.data + last->bytes.len == bytes.data) {
        last->bytes.len += bytes.len;
        return;
    }
    if (last == NULL) {
        chunk->run_first = hasher->run_count;
    }
    hasher->runs[hasher->run_count++] = (struct chunk_run){ buffer_ref(buffer), bytes };
    chunk->run_end = hasher->run_count;
}

static size_t shortest_run_bytes(const struct chunk_hasher *hasher)
{
    size_t bytes = SIZE_MAX;
    for (const struct chunk *chunk = hasher->chunks; chunk < hasher->chunks + CHUNK_HASHER_CHUNKS_MAX; chunk++) {
        if (chunk->run_first < chunk->run_end && hasher->runs[chunk->run_first].bytes.len < bytes) {
            bytes = hasher->runs[chunk->run_first].bytes.len;
        }
    }
    ASSERT(bytes != SIZE_MAX);
    return bytes;
}

/* Advances all chunks that have pending bytes by the same amount, so that no lane runs empty. */
static void pass_run(struct chunk_hasher *hasher)
{
    const size_t bytes = shortest_run_bytes(hasher);
    struct hash_input inputs[CHUNK_HASHER_CHUNKS_MAX];
    size_t count = 0;
    for (struct chunk *chunk = hasher->chunks; chunk < hasher->chunks + CHUNK_HASHER_CHUNKS_MAX; chunk++) {
        if (chunk->run_first == chunk->run_end) {
            continue;
        }
        struct chunk_run *run = &hasher->runs[chunk->run_first];
        inputs[count++] = (struct hash_input){ &chunk->stream, slice_of(run->bytes.data, bytes) };
        run->bytes = slice_skip(run->bytes, bytes);
        if (run->bytes.len == 0) {
            chunk->run_first++;
        }
    }
    hash_streams_update(inputs, count);
    hasher->hashed_bytes += count * bytes;
}

struct chunk_hasher *chunk_hasher_new(void)
{
    return mem_zalloc(sizeof(struct chunk_hasher));
}

void chunk_hasher_free(struct chunk_hasher *hasher)
{
    if (hasher != NULL) {
        runs_release(hasher);
        mem_free(hasher);
    }
}

void chunk_hasher_begin(struct chunk_hasher *hasher, uint64_t chunk_bytes)
{
    ASSERT(chunk_bytes > 0 && hasher->added_bytes == hasher->begun_bytes);
    ASSERT(hasher->begun_count - hasher->taken_count < CHUNK_HASHER_CHUNKS_MAX);
    struct chunk *chunk = chunk_at(hasher, hasher->begun_count++);
    *chunk = (struct chunk){ .bytes = chunk_bytes };
    hash_stream_init(&chunk->stream, HASH_SHA256);
    hasher->begun_bytes += chunk_bytes;
}

void chunk_hasher_add(struct chunk_hasher *hasher, struct buffer *buffer, struct slice bytes)
{
    ASSERT(bytes.len > 0 && bytes.len <= hasher->begun_bytes - hasher->added_bytes);
    run_append(hasher, buffer, bytes);
    hasher->added_bytes += bytes.len;
    const bool is_chunk_complete = hasher->added_bytes == hasher->begun_bytes;
    const bool is_last_lane = hasher->begun_count - hasher->taken_count == CHUNK_HASHER_CHUNKS_MAX;
    if ((is_chunk_complete && is_last_lane) || hasher->run_count == RUNS_MAX) {
        chunk_hasher_flush(hasher);
    }
}

void chunk_hasher_flush(struct chunk_hasher *hasher)
{
    while (hasher->hashed_bytes < hasher->added_bytes) {
        pass_run(hasher);
    }
    runs_release(hasher);
}

uint64_t chunk_hasher_hashed_bytes(const struct chunk_hasher *hasher)
{
    return hasher->hashed_bytes;
}

bool chunk_hasher_take(struct chunk_hasher *hasher, uint8_t ret_digest[SHA256_BYTES])
{
    struct chunk *chunk = chunk_at(hasher, hasher->taken_count);
    if (hasher->taken_count == hasher->begun_count || chunk->stream.bytes < chunk->bytes) {
        return false;
    }
    hash_stream_final(&chunk->stream, ret_digest);
    hasher->taken_count++;
    return true;
}
