#include "common/http/byte_queue.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

#include <string.h>

/* Sizes in between are not rounded up, because thousands of requests may each hold such a block. */
static size_t block_capacity(size_t bytes)
{
    if (bytes <= BYTE_QUEUE_SMALL_BYTES) {
        return BYTE_QUEUE_SMALL_BYTES;
    }
    if (bytes > BYTE_QUEUE_LARGE_BYTES / 3 && bytes <= BYTE_QUEUE_LARGE_BYTES) {
        return BYTE_QUEUE_LARGE_BYTES;
    }
    return bytes;
}

static struct block_stack *stack_of(struct byte_queue_spares *spares, size_t capacity)
{
    if (spares == NULL) {
        return NULL;
    }
    if (capacity == BYTE_QUEUE_SMALL_BYTES) {
        return &spares->small;
    }
    return capacity == BYTE_QUEUE_LARGE_BYTES ? &spares->large : NULL;
}

static void stack_done(struct block_stack *stack)
{
    while (stack->count > 0) {
        mem_free(stack->blocks[--stack->count]);
    }
}

static void queue_move(struct byte_queue *queue, struct byte_queue_spares *spares, size_t capacity)
{
    struct block_stack *stack = stack_of(spares, capacity);
    struct byte_queue moved = { .capacity = capacity, .len = queue->len };
    moved.block = stack != NULL && stack->count > 0 ? stack->blocks[--stack->count] : mem_alloc(capacity);
    if (queue->len > 0) {
        memcpy(moved.block, queue->block + queue->start, queue->len);
    }
    byte_queue_clear(queue, spares);
    *queue = moved;
}

struct slice byte_queue_slice(const struct byte_queue *queue)
{
    return queue->len > 0 ? slice_of(queue->block + queue->start, queue->len) : SLICE_EMPTY;
}

size_t byte_queue_room_bytes(const struct byte_queue *queue)
{
    ASSERT(queue->start + queue->len <= queue->capacity);
    return queue->capacity - queue->start - queue->len;
}

uint8_t *byte_queue_reserve(struct byte_queue *queue, struct byte_queue_spares *spares, size_t bytes)
{
    ASSERT(bytes > 0);
    if (byte_queue_room_bytes(queue) < bytes) {
        const size_t growth_bytes = bytes > queue->len ? bytes : queue->len; /* doubling keeps many small appends linear */
        queue_move(queue, spares, block_capacity(queue->len + growth_bytes));
    }
    return queue->block + queue->start + queue->len;
}

void byte_queue_append(struct byte_queue *queue, struct byte_queue_spares *spares, struct slice bytes)
{
    if (bytes.len > 0) {
        memcpy(byte_queue_reserve(queue, spares, bytes.len), bytes.data, bytes.len);
        queue->len += bytes.len;
    }
}

void byte_queue_consume(struct byte_queue *queue, struct byte_queue_spares *spares, size_t bytes)
{
    ASSERT(bytes <= queue->len);
    queue->start += bytes;
    queue->len -= bytes;
    if (queue->len == 0) {
        byte_queue_clear(queue, spares);
    }
}

void byte_queue_clear(struct byte_queue *queue, struct byte_queue_spares *spares)
{
    struct block_stack *stack = stack_of(spares, queue->capacity);
    if (stack != NULL && stack->count < BYTE_QUEUE_SPARES_MAX) {
        stack->blocks[stack->count++] = queue->block;
    } else {
        mem_free(queue->block);
    }
    *queue = (struct byte_queue){ 0 };
}

void byte_queue_spares_done(struct byte_queue_spares *spares)
{
    stack_done(&spares->small);
    stack_done(&spares->large);
}
