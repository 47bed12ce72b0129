#include "common/base/buffer.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/base/memory_limit.h"

#include <pthread.h>

#define CLASS_FIRST_BITS 12   /* 4 KiB */
#define CLASS_COUNT 11        /* to 4 MiB */
#define CLASS_NONE UINT32_MAX
#define CLASS_OF_REGIONS 4    /* from 64 KiB on, blocks lie in regions; smaller ones come from the heap */
#define PAGE_BYTES_MAX ((size_t)64 << 10) /* of any processor */
#define REGION_BYTES BUFFER_CAPACITY_MAX
#define REGION_BLOCKS_MAX (REGION_BYTES >> (CLASS_FIRST_BITS + CLASS_OF_REGIONS))
#define FREE_BYTES_MAX (128u << 20) /* recycled memory kept: blocks of the heap and whole regions */

STATIC_ASSERT(1u << (CLASS_FIRST_BITS + CLASS_COUNT - 1) == BUFFER_CAPACITY_MAX, "classes end at the maximum");
STATIC_ASSERT(CLASS_COUNT - CLASS_OF_REGIONS == 7, "a ring for each class of regions");
STATIC_ASSERT(REGION_BLOCKS_MAX <= 64, "a region's blocks are the bits of a word");

/*
 * Blocks of one size in huge pages: a disk that reads or writes one by O_DIRECT gets it in one piece. In scattered pages of 4 KiB it took a
 * quarter as much in a second (docs/internals/decisions.md, "Buffers in huge pages"). Everything is guarded by `lock`.
 */
struct region {
    struct list place;        /* in `regions` of its class while blocks are free; in `spare` while all are */
    uint8_t *memory;
    uint64_t free_blocks;     /* a bit for each */
    uint32_t size_class;
    struct buffer buffers[REGION_BLOCKS_MAX];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct buffer *free_lists[CLASS_OF_REGIONS];
#define RING(node) { &(node), &(node) }
static struct list regions[] = { RING(regions[0]), RING(regions[1]), RING(regions[2]), RING(regions[3]), RING(regions[4]), RING(regions[5]),
                                 RING(regions[6]) }; /* by class, from CLASS_OF_REGIONS on */
static struct list spare = RING(spare);
static size_t free_bytes;
static atomic_uint_fast64_t live_bytes;

static void pool_lock(void)
{
    (void)pthread_mutex_lock(&lock); /* cannot fail: default mutex, never locked twice here */
}

static void pool_unlock(void)
{
    (void)pthread_mutex_unlock(&lock);
}

static uint32_t class_of(size_t capacity)
{
    for (uint32_t c = 0; c < CLASS_COUNT; c++) {
        if (capacity <= (size_t)1 << (CLASS_FIRST_BITS + c)) {
            return c;
        }
    }
    return CLASS_NONE;
}

static size_t class_bytes(uint32_t size_class)
{
    return (size_t)1 << (CLASS_FIRST_BITS + size_class);
}

/* ---- blocks in regions ---- */

static uint64_t all_blocks(uint32_t size_class)
{
    return UINT64_MAX >> (64 - REGION_BYTES / class_bytes(size_class));
}

static struct region *region_new(void)
{
    struct region *region = mem_zalloc(sizeof(*region));
    region->memory = mem_map(REGION_BYTES);
    for (size_t i = 0; i < REGION_BLOCKS_MAX; i++) {
        region->buffers[i].region = region;
    }
    return region;
}

static void region_free(struct region *region)
{
    mem_unmap(region->memory, REGION_BYTES);
    mem_free(region);
}

static struct buffer *region_take(uint32_t size_class)
{
    pool_lock();
    struct list *place = &regions[size_class - CLASS_OF_REGIONS];
    if (list_empty(place)) {
        struct list *node = list_pop(&spare);
        struct region *fresh = node != NULL ? container_of(node, struct region, place) : region_new();
        free_bytes -= node != NULL ? REGION_BYTES : 0;
        fresh->size_class = size_class;
        fresh->free_blocks = all_blocks(size_class);
        list_append(place, &fresh->place);
    }
    struct region *region = container_of(place->next, struct region, place);
    unsigned block = (unsigned)__builtin_ctzll(region->free_blocks);
    region->free_blocks &= region->free_blocks - 1;
    if (region->free_blocks == 0) {
        list_remove(&region->place);
    }
    pool_unlock();
    struct buffer *buffer = &region->buffers[block];
    buffer->data = region->memory + block * class_bytes(size_class);
    return buffer;
}

static void region_give(struct buffer *buffer)
{
    struct region *region = buffer->region;
    struct region *unwanted = NULL;
    pool_lock();
    if (region->free_blocks == 0) {
        list_prepend(&regions[region->size_class - CLASS_OF_REGIONS], &region->place);
    }
    region->free_blocks |= 1ull << (buffer - region->buffers);
    if (region->free_blocks == all_blocks(region->size_class)) {
        list_remove(&region->place);
        if (free_bytes + REGION_BYTES <= memory_share(FREE_BYTES_MAX, 32)) {
            list_prepend(&spare, &region->place);
            free_bytes += REGION_BYTES;
        } else {
            unwanted = region;
        }
    }
    pool_unlock();
    if (unwanted != NULL) {
        region_free(unwanted);
    }
}

/* ---- others: small ones, which are recycled, and those above all classes ---- */

static struct buffer *block_take(size_t capacity, uint32_t size_class)
{
    struct buffer *buffer = NULL;
    if (size_class != CLASS_NONE) {
        pool_lock();
        buffer = free_lists[size_class];
        if (buffer != NULL) {
            free_lists[size_class] = buffer->next_free;
            free_bytes -= class_bytes(size_class);
        }
        pool_unlock();
    }
    if (buffer == NULL) {
        buffer = mem_zalloc(sizeof(*buffer));
        buffer->data = size_class != CLASS_NONE ? mem_aligned(BUFFER_ALIGNMENT, capacity) : mem_map(capacity);
    }
    buffer->next_free = NULL;
    return buffer;
}

static void block_free(struct buffer *buffer)
{
    if (buffer->size_class != CLASS_NONE) {
        mem_free(buffer->data);
    } else {
        mem_unmap(buffer->data, buffer->capacity);
    }
    mem_free(buffer);
}

static void block_give(struct buffer *buffer)
{
    bool kept = false;
    if (buffer->size_class != CLASS_NONE) {
        pool_lock();
        kept = free_bytes + buffer->capacity <= memory_share(FREE_BYTES_MAX, 32);
        if (kept) {
            buffer->next_free = free_lists[buffer->size_class];
            free_lists[buffer->size_class] = buffer;
            free_bytes += buffer->capacity;
        }
        pool_unlock();
    }
    if (!kept) {
        block_free(buffer);
    }
}

/* ---- doors ---- */

struct buffer *buffer_new(size_t capacity)
{
    uint32_t size_class = class_of(capacity);
    capacity = size_class != CLASS_NONE ? class_bytes(size_class) : (capacity + PAGE_BYTES_MAX - 1) & ~(PAGE_BYTES_MAX - 1);
    bool in_region = size_class != CLASS_NONE && size_class >= CLASS_OF_REGIONS;
    struct buffer *buffer = in_region ? region_take(size_class) : block_take(capacity, size_class);
    buffer->capacity = capacity;
    buffer->size_class = size_class;
    buffer->len = 0;
    atomic_store(&buffer->references, 1);
    atomic_fetch_add(&live_bytes, capacity);
    return buffer;
}

struct buffer *buffer_ref(struct buffer *buffer)
{
    unsigned before = atomic_fetch_add_explicit(&buffer->references, 1, memory_order_relaxed);
    ASSERT(before > 0);
    return buffer;
}

void buffer_unref(struct buffer *buffer)
{
    if (buffer == NULL) {
        return;
    }
    unsigned before = atomic_fetch_sub_explicit(&buffer->references, 1, memory_order_acq_rel);
    ASSERT(before > 0);
    if (before > 1) {
        return;
    }
    atomic_fetch_sub(&live_bytes, buffer->capacity);
    if (buffer->region != NULL) {
        region_give(buffer);
    } else {
        block_give(buffer);
    }
}

uint64_t buffer_live_bytes(void)
{
    return atomic_load(&live_bytes);
}

void buffer_trim(void)
{
    pool_lock();
    struct list *node;
    while ((node = list_pop(&spare)) != NULL) {
        region_free(container_of(node, struct region, place));
    }
    for (uint32_t c = 0; c < CLASS_OF_REGIONS; c++) {
        while (free_lists[c] != NULL) {
            struct buffer *buffer = free_lists[c];
            free_lists[c] = buffer->next_free;
            block_free(buffer);
        }
    }
    free_bytes = 0;
    pool_unlock();
}
