#include "common/base/buffer_arena.h"

#include "common/base/assert.h"
#include "common/base/spin_lock.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#ifndef MADV_COLLAPSE
#define MADV_COLLAPSE 25
#endif
#define HUGE_PAGE_BYTES ((size_t)2 << 20)
#define REGION_COUNT    (BUFFER_ARENA_BYTES / BUFFER_ARENA_REGION_BYTES)

static struct {
    pthread_once_t once;
    int descriptor;
    _Atomic(uint8_t *) memory; /* NULL: there is no arena */
    atomic_bool lacks_huge_pages;
    struct spin_lock lock; /* guards the rest */
    unsigned used_count;   /* regions from here on were never taken */
    unsigned free_count;
    uint16_t free_regions[REGION_COUNT];
    atomic_bool is_retired[REGION_COUNT];
} arena = { .once = PTHREAD_ONCE_INIT, .descriptor = -1 };

/* A file that could shrink would let its owner kill the process that has mapped it. */
static bool is_arena(int descriptor)
{
    struct stat status;
    const int seals = fcntl(descriptor, F_GET_SEALS);
    return seals >= 0 && (seals & F_SEAL_SHRINK) != 0 && fstat(descriptor, &status) == 0 && (uint64_t)status.st_size == BUFFER_ARENA_BYTES;
}

uint8_t *buffer_arena_map(int descriptor)
{
    if (!is_arena(descriptor)) {
        return NULL;
    }
    uint8_t *room = mmap(NULL, BUFFER_ARENA_BYTES + HUGE_PAGE_BYTES, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (room == MAP_FAILED) {
        return NULL;
    }
    const size_t skipped = -(uintptr_t)room % HUGE_PAGE_BYTES;
    uint8_t *memory = mmap(room + skipped, BUFFER_ARENA_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_FIXED, descriptor, 0);
    if (memory == MAP_FAILED) {
        (void)munmap(room, BUFFER_ARENA_BYTES + HUGE_PAGE_BYTES);
        return NULL;
    }
    (void)munmap(room, skipped);
    (void)munmap(memory + BUFFER_ARENA_BYTES, HUGE_PAGE_BYTES - skipped);
    (void)madvise(memory, BUFFER_ARENA_BYTES, MADV_DONTDUMP); /* a core dump would allocate all of it */
    return memory;
}

void buffer_arena_unmap(uint8_t *memory)
{
    (void)munmap(memory, BUFFER_ARENA_BYTES);
}

/* Exceeding the limit on files would raise a signal, and one on addresses should be left to the heap. */
static bool limits_allow_arena(void)
{
    struct rlimit file, addresses;
    return getrlimit(RLIMIT_FSIZE, &file) == 0 && file.rlim_cur >= BUFFER_ARENA_BYTES && getrlimit(RLIMIT_AS, &addresses) == 0 &&
           addresses.rlim_cur == RLIM_INFINITY;
}

static void arena_create(void)
{
    const int descriptor = limits_allow_arena() ? memfd_create("cairn-buffers", MFD_CLOEXEC | MFD_ALLOW_SEALING) : -1;
    if (descriptor < 0) {
        return;
    }
    const bool is_sized = ftruncate(descriptor, (off_t)BUFFER_ARENA_BYTES) == 0 &&
                          fcntl(descriptor, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL) == 0;
    uint8_t *memory = is_sized ? buffer_arena_map(descriptor) : NULL;
    if (memory == NULL) {
        (void)close(descriptor);
        return;
    }
    spin_lock_init(&arena.lock);
    arena.descriptor = descriptor;
    atomic_store(&arena.lacks_huge_pages, madvise(memory, 0, MADV_COLLAPSE) != 0); /* an empty range only asks whether it is known */
    atomic_store(&arena.memory, memory);
}

int buffer_arena_descriptor(void)
{
    (void)pthread_once(&arena.once, arena_create);
    return arena.descriptor;
}

bool buffer_arena_has_huge_pages(void)
{
    return atomic_load(&arena.memory) != NULL && !atomic_load(&arena.lacks_huge_pages);
}

uint64_t buffer_arena_offset(const uint8_t *data)
{
    const uint64_t offset = (uint64_t)(data - atomic_load(&arena.memory));
    ASSERT(offset < BUFFER_ARENA_BYTES);
    return offset;
}

static bool range_change(int mode, const uint8_t *first, size_t bytes)
{
    int failed;
    do {
        failed = fallocate(arena.descriptor, mode, (off_t)buffer_arena_offset(first), (off_t)bytes);
    } while (failed != 0 && errno == EINTR);
    return failed == 0;
}

/* Allocates it now, because a page fault that finds no memory raises a signal. A collapse needs one page to start from. */
static bool huge_page_allocate(uint8_t *page)
{
    if (buffer_arena_has_huge_pages() && range_change(0, page, 1)) {
        page[0] = 0;
        if (madvise(page, HUGE_PAGE_BYTES, MADV_COLLAPSE) == 0) {
            return true;
        }
        if (errno == EINVAL) { /* the administrator has denied them */
            atomic_store(&arena.lacks_huge_pages, true);
        }
    }
    return range_change(0, page, HUGE_PAGE_BYTES);
}

/* REGION_COUNT: there is none. */
static size_t region_choose(void)
{
    size_t number = REGION_COUNT;
    spin_lock_take(&arena.lock);
    if (arena.free_count > 0) {
        number = arena.free_regions[--arena.free_count];
    } else if (arena.used_count < REGION_COUNT) {
        number = arena.used_count++;
    }
    spin_lock_give(&arena.lock);
    return number;
}

uint8_t *buffer_arena_take(void)
{
    uint8_t *memory = atomic_load(&arena.memory);
    const size_t number = memory != NULL ? region_choose() : REGION_COUNT;
    if (number == REGION_COUNT) {
        return NULL;
    }
    uint8_t *region = memory + number * BUFFER_ARENA_REGION_BYTES;
    for (size_t at = 0; at < BUFFER_ARENA_REGION_BYTES; at += HUGE_PAGE_BYTES) {
        if (!huge_page_allocate(region + at)) {
            buffer_arena_give(region, true);
            return NULL;
        }
    }
    return region;
}

static void region_empty(const uint8_t *region)
{
    (void)range_change(FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, region, BUFFER_ARENA_REGION_BYTES);
}

void buffer_arena_give(uint8_t *region, bool is_reusable)
{
    const size_t number = buffer_arena_offset(region) / BUFFER_ARENA_REGION_BYTES;
    region_empty(region);
    if (!is_reusable) {
        atomic_store(&arena.is_retired[number], true);
        return;
    }
    spin_lock_take(&arena.lock);
    arena.free_regions[arena.free_count++] = (uint16_t)number;
    spin_lock_give(&arena.lock);
}

void buffer_arena_sweep(void)
{
    const uint8_t *memory = atomic_load(&arena.memory);
    for (size_t number = 0; memory != NULL && number < REGION_COUNT; number++) {
        if (atomic_load(&arena.is_retired[number])) {
            region_empty(memory + number * BUFFER_ARENA_REGION_BYTES);
        }
    }
}
