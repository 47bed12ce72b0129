#include "features/kms/locked_memory.h"

#include "common/base/mem.h"
#include "common/io/log.h"

#include <stdatomic.h>
#include <sys/mman.h>

#define MAP_UNIT_BYTES ((size_t)64 << 10) /* mem_map() */

static size_t mapped_bytes(size_t bytes)
{
    return (bytes + MAP_UNIT_BYTES - 1) / MAP_UNIT_BYTES * MAP_UNIT_BYTES;
}

void *locked_memory_create(size_t bytes)
{
    static atomic_bool has_told;
    void *memory = mem_map(mapped_bytes(bytes));
    (void)madvise(memory, mapped_bytes(bytes), MADV_DONTDUMP); /* every kernel since 3.4 takes it */
    if (mlock(memory, bytes) != 0 && !atomic_exchange(&has_told, true)) {
        LOG_WARN(log_event("keys_not_locked"), log_u64("bytes", bytes),
                 log_text("note", "cached keys may be swapped out: raise 'ulimit -l' (LimitMEMLOCK of systemd) to 8 MiB"));
    }
    return memory;
}

void locked_memory_destroy(void *memory, size_t bytes)
{
    if (memory != NULL) {
        mem_wipe(memory, bytes);
        mem_unmap(memory, mapped_bytes(bytes));
    }
}
