/*
 * buffer_shared - buffers that another process of this machine can read and fill without a copy. They lie in buffer_arena.h.
 *
 * They are ordinary buffers in every other way (buffer.h). Thread: any.
 */
#ifndef COMMON_BASE_BUFFER_SHARED_H
#define COMMON_BASE_BUFFER_SHARED_H

#include "common/base/buffer.h"

#include <stdbool.h>

#define BUFFER_SHARED_BYTES_MIN ((32u << 10) + 1) /* a smaller buffer is cheap to copy, and never shared */

/* Like buffer_new(). The buffer is private if it is too small or too large, or if the arena has no region for it. */
struct buffer *buffer_new_shared(size_t capacity);
bool buffer_is_shared(const struct buffer *buffer);
/* The other process may go on using it for any time, so its place is never used for another buffer. The references stay valid. */
void buffer_abandon(struct buffer *buffer);

/* A buffer over memory of another process, which must stay mapped until the last reference has gone. Its length is its capacity. Gives. */
struct buffer *buffer_new_view(uint8_t *data, size_t capacity);

#endif
