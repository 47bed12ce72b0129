/*
 * byte_queue - contiguous bytes on their way from or to a socket.
 *
 * A queue that has been emptied holds no memory, so idle connections stay small. Its block goes to the spares of the loop, and the next
 * connection gets the block that was used last, which is still in the processor's cache.
 * Thread: the loop's. Both structs are valid when zeroed.
 */
#ifndef COMMON_HTTP_BYTE_QUEUE_H
#define COMMON_HTTP_BYTE_QUEUE_H

#include "common/base/slice.h"

#define BYTE_QUEUE_SMALL_BYTES ((size_t)8 << 10)
#define BYTE_QUEUE_LARGE_BYTES ((size_t)288 << 10) /* 256 KiB, one more TLS record, and the overhead of all records */
#define BYTE_QUEUE_SPARES_MAX  8                   /* of each of the two sizes */

struct block_stack {
    uint8_t *blocks[BYTE_QUEUE_SPARES_MAX];
    size_t count;
};

struct byte_queue_spares {
    struct block_stack small;
    struct block_stack large;
};

struct byte_queue {
    uint8_t *block;
    size_t capacity;
    size_t start;
    size_t len; /* the caller adds what it has written to reserved room */
};

struct slice byte_queue_slice(const struct byte_queue *queue);
size_t byte_queue_room_bytes(const struct byte_queue *queue);
/* Returns the end of the queue, with room for at least `bytes`, which is not 0. The contents may move. */
uint8_t *byte_queue_reserve(struct byte_queue *queue, struct byte_queue_spares *spares, size_t bytes);
void byte_queue_append(struct byte_queue *queue, struct byte_queue_spares *spares, struct slice bytes);
/* Drops bytes from the front, and releases the block if none are left. */
void byte_queue_consume(struct byte_queue *queue, struct byte_queue_spares *spares, size_t bytes);
/* If `spares` is NULL, the block is freed. */
void byte_queue_clear(struct byte_queue *queue, struct byte_queue_spares *spares);
void byte_queue_spares_done(struct byte_queue_spares *spares);

#endif
