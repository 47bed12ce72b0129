/*
 * buffer_arena - the memory of this process's shared buffers (buffer_shared.h): one sparse file in memory, divided into regions.
 *
 * A region takes memory only while it is taken. Thread: any. The arena lasts as long as the process.
 */
#ifndef COMMON_BASE_BUFFER_ARENA_H
#define COMMON_BASE_BUFFER_ARENA_H

#include "common/base/buffer.h"

#include <stdbool.h>

#define BUFFER_ARENA_BYTES        (UINT64_C(16) << 30) /* of addresses */
#define BUFFER_ARENA_REGION_BYTES BUFFER_CAPACITY_MAX

/* The file, which the first call creates. It cannot shrink. -1: the system refuses it. */
int buffer_arena_descriptor(void);
/* Whether the file exists, and the kernel can give it huge pages (from Linux 6.1). */
bool buffer_arena_has_huge_pages(void);

/* NULL: there is no file, no memory or no unused region. */
uint8_t *buffer_arena_take(void);
/* Frees the region's memory. One that another process may still use is never taken again. */
void buffer_arena_give(uint8_t *region, bool is_reusable);
/* Frees such regions again, because the other process allocates whatever it touches late. */
void buffer_arena_sweep(void);
uint64_t buffer_arena_offset(const uint8_t *data);

/* Maps a file of BUFFER_ARENA_BYTES, this process's or another's. NULL: it is no such file, or the system refuses. */
uint8_t *buffer_arena_map(int descriptor);
void buffer_arena_unmap(uint8_t *memory);

#endif
