/* disk_space - the one way to count a disk's free space, and the share of it that belongs to clients. */
#ifndef COMMON_BASE_DISK_SPACE_H
#define COMMON_BASE_DISK_SPACE_H

#include <stdbool.h>
#include <stdint.h>

#define DISK_LOW_PERCENT 15 /* with less available, a disk is low on space, and optional work leaves it alone */

/* Compaction returns dead bytes when they are needed, so the file system's figure alone makes a disk look fuller than it is. */
static inline uint64_t disk_space_available(uint64_t total_bytes, uint64_t free_bytes, uint64_t dead_bytes)
{
    const uint64_t bytes = free_bytes + dead_bytes;
    return bytes < total_bytes ? bytes : total_bytes;
}

/* Whether the disk would be low on space after it has taken `more_bytes`. One whose size is not known yet (0) is not. */
static inline bool disk_space_is_low(uint64_t total_bytes, uint64_t available_bytes, uint64_t more_bytes)
{
    return total_bytes > 0 && available_bytes < total_bytes / 100 * DISK_LOW_PERCENT + more_bytes;
}

#endif
