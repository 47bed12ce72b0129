/* buffer_idle - returns the memory of recycled buffers that are no longer needed. Implemented in buffer.c. Thread: any that may block. */
#ifndef COMMON_BASE_BUFFER_IDLE_H
#define COMMON_BASE_BUFFER_IDLE_H

#include <stdint.h>

/* Frees what has not been used since the last call. */
void buffer_idle_release(void);
uint64_t buffer_idle_bytes(void); /* kept for recycling */

#endif
