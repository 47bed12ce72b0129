/*
 * peer_memory - the shared buffers of another process on this machine (common/base/buffer_shared.h), mapped once for all its connections.
 *
 * Thread: any.
 */
#ifndef COMMON_IO_PEER_MEMORY_H
#define COMMON_IO_PEER_MEMORY_H

#include "common/base/buffer.h"

#include <stdbool.h>

struct peer_memory;

/* Closes the descriptor, which may be -1. NULL: it is no arena (common/base/buffer_arena.h), or cannot be mapped. Gives a reference. */
struct peer_memory *peer_memory_open(int descriptor);
void peer_memory_release(struct peer_memory *memory); /* NULL is fine */

/* False also if `memory` is NULL. */
bool peer_memory_has(const struct peer_memory *memory, uint64_t offset, size_t bytes);
/* The buffer must end before the reference to `memory` does. Gives. */
struct buffer *peer_memory_view(const struct peer_memory *memory, uint64_t offset, size_t bytes);

#endif
