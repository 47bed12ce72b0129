#include "common/base/buffer.h"

#include "common/base/assert.h"
#include "common/base/buffer_arena.h"
#include "common/base/buffer_idle.h"
#include "common/base/buffer_shared.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/base/memory_limit.h"
#include "common/base/thread_shard.h"

#include <pthread.h>
#include <sys/param.h>

#define CLASS_FIRST_BITS 12   /* 4 KiB */
#define CLASS_COUNT 11        /* to 4 MiB */
#define CLASS_NONE UINT32_MAX
#define CLASS_VIEW        (UINT32_MAX - 1)
#define CLASS_OF_REGIONS 4    /* from 64 KiB on, blocks lie in regions; smaller ones come from the heap */
#define PAGE_BYTES_MAX ((size_t)64 << 10) /* of any processor */
#define REGION_BYTES BUFFER_CAPACITY_MAX
#define REGION_BLOCKS_MAX (REGION_BYTES >> (CLASS_FIRST_BITS + CLASS_OF_REGIONS))
#define KEPT_BYTES_USUAL  (128u << 20) /* recycled memory: blocks of the heap and whole regions */
#define KEPT_POOL_BYTES   (16u << 20)  /* for each pool, where that is more */
#define POOL_SPARE_COUNT  (KEPT_POOL_BYTES / REGION_BYTES)
#define SPARE_COUNT       (THREAD_SHARDS_MAX * POOL_SPARE_COUNT)
#define POOL_MEMORY_BYTES (512u << 20) /* of the process for each pool, whose partly used regions can leave 28 MiB unused */

STATIC_ASSERT(1u << (CLASS_FIRST_BITS + CLASS_COUNT - 1) == BUFFER_CAPACITY_MAX, "classes end at the maximum");
STATIC_ASSERT(BUFFER_SHARED_BYTES_MIN > 1u << (CLASS_FIRST_BITS + CLASS_OF_REGIONS - 1), "shared buffers lie in regions");
STATIC_ASSERT(REGION_BLOCKS_MAX <= 64, "a region's blocks are the bits of a word");

enum region_kind { REGION_PRIVATE, REGION_SHARED, REGION_KINDS };

/* A thread takes buffers from the pool of its shard. They return to that pool, whichever thread frees them. */
struct pool {
    _Alignas(128) pthread_mutex_t lock; /* guards the lists, and is never held during an allocation or a system call */
    struct buffer *free_blocks[CLASS_OF_REGIONS];
    struct list regions[REGION_KINDS][CLASS_COUNT - CLASS_OF_REGIONS]; /* partly used ones, by class */
    atomic_uint_fast64_t live_bytes;
};

/*
 * Blocks of one size in huge pages: a disk that reads or writes one by O_DIRECT gets it in one piece. In scattered pages of 4 KiB it took a
 * quarter as much in a second (docs/internals/decisions/performance.md, "Buffers in huge pages"). A region belongs to a pool only while
 * blocks of it are in use, and is then guarded by the pool's lock.
 */
struct region {
    struct pool *pool;
    struct list place;
    uint8_t *memory;
    uint64_t free_blocks; /* a bit for each */
    uint32_t size_class;
    enum region_kind kind;
    bool is_abandoned; /* it gives out no more blocks */
    bool is_idle; /* not used since buffer_idle_release() */
    struct buffer buffers[REGION_BLOCKS_MAX];
};

/* A buffer outside of regions. */
struct block {
    struct buffer buffer;
    struct pool *pool;
    bool is_idle; /* likewise */
};

static struct pool pools[THREAD_SHARDS_MAX];
static _Atomic(struct region *) spares[REGION_KINDS][SPARE_COUNT]; /* unused regions, which any pool may take; or NULL */
static atomic_uint_fast64_t kept_bytes;

__attribute__((constructor)) static void pools_init(void)
{
    for (struct pool *pool = pools; pool < pools + THREAD_SHARDS_MAX; pool++) {
        (void)pthread_mutex_init(&pool->lock, NULL);
        for (uint32_t c = CLASS_OF_REGIONS; c < CLASS_COUNT; c++) {
            list_init(&pool->regions[REGION_PRIVATE][c - CLASS_OF_REGIONS]);
            list_init(&pool->regions[REGION_SHARED][c - CLASS_OF_REGIONS]);
        }
    }
}

static unsigned pool_count(void)
{
    return (unsigned)MAX(MIN(thread_shard_count(), memory_limit_bytes() / POOL_MEMORY_BYTES), 1);
}

static void pool_lock(struct pool *pool)
{
    (void)pthread_mutex_lock(&pool->lock); /* cannot fail: default mutex, never locked twice here */
}

static void pool_unlock(struct pool *pool)
{
    (void)pthread_mutex_unlock(&pool->lock);
}

static uint64_t kept_bytes_max(void)
{
    return memory_share(MAX(KEPT_BYTES_USUAL, (uint64_t)pool_count() * KEPT_POOL_BYTES), 32);
}

/* False: there is no room for so many more. */
static bool kept_add(size_t bytes)
{
    const bool fits = atomic_fetch_add(&kept_bytes, bytes) + bytes <= kept_bytes_max();
    if (!fits) {
        atomic_fetch_sub(&kept_bytes, bytes);
    }
    return fits;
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

/* NULL only for a shared one. */
static struct region *region_new(enum region_kind kind)
{
    uint8_t *memory = kind == REGION_SHARED ? buffer_arena_take() : mem_map(REGION_BYTES);
    if (memory == NULL) {
        return NULL;
    }
    struct region *region = mem_zalloc(sizeof(*region));
    region->memory = memory;
    region->kind = kind;
    for (size_t i = 0; i < REGION_BLOCKS_MAX; i++) {
        region->buffers[i].region = region;
    }
    return region;
}

static void region_free(struct region *region)
{
    if (region->kind == REGION_SHARED) {
        buffer_arena_give(region->memory, !region->is_abandoned);
    } else {
        mem_unmap(region->memory, REGION_BYTES);
    }
    mem_free(region);
}

/* Each pool begins its search at another place, so it tends to get back the regions that it used last. */
static _Atomic(struct region *) *spare_at(const struct pool *pool, enum region_kind kind, size_t step, size_t count)
{
    return &spares[kind][((size_t)(pool - pools) * POOL_SPARE_COUNT + step) % count];
}

static struct region *spare_take(const struct pool *pool, enum region_kind kind)
{
    const size_t count = kept_bytes_max() / REGION_BYTES;
    for (size_t i = 0; i < count; i++) {
        _Atomic(struct region *) *spare = spare_at(pool, kind, i, count);
        struct region *region = atomic_load(spare) != NULL ? atomic_exchange(spare, NULL) : NULL;
        if (region != NULL) {
            atomic_fetch_sub(&kept_bytes, REGION_BYTES);
            return region;
        }
    }
    return region_new(kind);
}

static bool spare_place(struct region *region)
{
    const struct pool *pool = region->pool;
    const size_t count = kept_bytes_max() / REGION_BYTES;
    for (size_t i = 0; i < count; i++) {
        _Atomic(struct region *) *spare = spare_at(pool, region->kind, i, count);
        struct region *none = NULL;
        if (atomic_load(spare) == NULL && atomic_compare_exchange_strong(spare, &none, region)) {
            return true;
        }
    }
    return false;
}

static void spare_give(struct region *region)
{
    if (region->is_abandoned || !kept_add(REGION_BYTES)) {
        region_free(region);
    } else if (!spare_place(region)) {
        atomic_fetch_sub(&kept_bytes, REGION_BYTES);
        region_free(region);
    }
}

/* NULL only for a shared one. */
static struct buffer *region_take(struct pool *pool, enum region_kind kind, uint32_t size_class)
{
    struct list *partly_used = &pool->regions[kind][size_class - CLASS_OF_REGIONS];
    pool_lock(pool);
    if (list_empty(partly_used)) {
        pool_unlock(pool);
        struct region *fresh = spare_take(pool, kind);
        if (fresh == NULL) {
            return NULL;
        }
        fresh->pool = pool;
        fresh->size_class = size_class;
        fresh->free_blocks = all_blocks(size_class);
        fresh->is_idle = false;
        pool_lock(pool);
        list_prepend(partly_used, &fresh->place); /* first, because a region leaves its pool only when a block comes back */
    }
    struct region *region = container_of(partly_used->next, struct region, place);
    unsigned block = (unsigned)__builtin_ctzll(region->free_blocks);
    region->free_blocks &= region->free_blocks - 1;
    if (region->free_blocks == 0) {
        list_remove(&region->place);
    }
    pool_unlock(pool);
    struct buffer *buffer = &region->buffers[block];
    buffer->data = region->memory + block * class_bytes(size_class);
    return buffer;
}

static void region_give(struct buffer *buffer)
{
    struct region *region = buffer->region;
    struct pool *pool = region->pool;
    atomic_fetch_sub(&pool->live_bytes, buffer->capacity);
    pool_lock(pool);
    if (region->free_blocks == 0 && !region->is_abandoned) {
        list_prepend(&pool->regions[region->kind][region->size_class - CLASS_OF_REGIONS], &region->place);
    }
    region->free_blocks |= 1ull << (buffer - region->buffers);
    const bool is_unused = region->free_blocks == all_blocks(region->size_class);
    if (is_unused) {
        list_remove(&region->place);
    }
    pool_unlock(pool);
    if (is_unused) {
        spare_give(region);
    }
}

/* ---- others: small ones, which are recycled, and those above all classes ---- */

static struct block *block_of(struct buffer *buffer)
{
    return container_of(buffer, struct block, buffer);
}

static struct buffer *block_new(struct pool *pool, size_t capacity, uint32_t size_class)
{
    struct block *block = mem_zalloc(sizeof(*block));
    block->pool = pool;
    block->buffer.data = size_class != CLASS_NONE ? mem_aligned(BUFFER_ALIGNMENT, capacity) : mem_map(capacity);
    return &block->buffer;
}

static struct buffer *block_take(struct pool *pool, size_t capacity, uint32_t size_class)
{
    if (size_class == CLASS_NONE) {
        return block_new(pool, capacity, size_class);
    }
    pool_lock(pool);
    struct buffer *buffer = pool->free_blocks[size_class];
    if (buffer != NULL) {
        pool->free_blocks[size_class] = buffer->next_free;
    }
    pool_unlock(pool);
    if (buffer == NULL) {
        return block_new(pool, capacity, size_class);
    }
    atomic_fetch_sub(&kept_bytes, capacity);
    buffer->next_free = NULL;
    block_of(buffer)->is_idle = false;
    return buffer;
}

static void block_free(struct buffer *buffer)
{
    if (buffer->size_class != CLASS_NONE) {
        mem_free(buffer->data);
    } else {
        mem_unmap(buffer->data, buffer->capacity);
    }
    mem_free(block_of(buffer));
}

static void block_keep(struct buffer *buffer)
{
    if (buffer->size_class == CLASS_NONE || !kept_add(buffer->capacity)) {
        block_free(buffer);
        return;
    }
    struct pool *pool = block_of(buffer)->pool;
    pool_lock(pool);
    buffer->next_free = pool->free_blocks[buffer->size_class];
    pool->free_blocks[buffer->size_class] = buffer;
    pool_unlock(pool);
}

static void block_give(struct buffer *buffer)
{
    atomic_fetch_sub(&block_of(buffer)->pool->live_bytes, buffer->capacity);
    block_keep(buffer);
}

/* ---- giving memory back: what is marked as idle is freed, and the rest is marked ---- */

static void spare_age(_Atomic(struct region *) *spare)
{
    struct region *region = atomic_exchange(spare, NULL);
    struct region *none = NULL;
    if (region == NULL) {
        return;
    }
    const bool was_idle = region->is_idle;
    region->is_idle = true;
    if (was_idle || !atomic_compare_exchange_strong(spare, &none, region)) {
        atomic_fetch_sub(&kept_bytes, REGION_BYTES);
        region_free(region);
    }
}

static void blocks_age(struct pool *pool, uint32_t size_class)
{
    pool_lock(pool);
    struct buffer *next = pool->free_blocks[size_class];
    pool->free_blocks[size_class] = NULL;
    pool_unlock(pool);
    while (next != NULL) {
        struct block *block = block_of(next);
        next = next->next_free;
        atomic_fetch_sub(&kept_bytes, block->buffer.capacity);
        if (block->is_idle) {
            block_free(&block->buffer);
        } else {
            block->is_idle = true;
            block_keep(&block->buffer);
        }
    }
}

/* ---- the interface ---- */

static struct buffer *buffer_begin(struct buffer *buffer, struct pool *pool, size_t capacity, uint32_t size_class)
{
    buffer->capacity = capacity;
    buffer->size_class = size_class;
    buffer->len = 0;
    atomic_store(&buffer->references, 1);
    atomic_fetch_add(&pool->live_bytes, capacity);
    return buffer;
}

struct buffer *buffer_new(size_t capacity)
{
    uint32_t size_class = class_of(capacity);
    capacity = size_class != CLASS_NONE ? class_bytes(size_class) : (capacity + PAGE_BYTES_MAX - 1) & ~(PAGE_BYTES_MAX - 1);
    bool in_region = size_class != CLASS_NONE && size_class >= CLASS_OF_REGIONS;
    struct pool *pool = &pools[thread_shard(pool_count())];
    struct buffer *buffer = in_region ? region_take(pool, REGION_PRIVATE, size_class) : block_take(pool, capacity, size_class);
    return buffer_begin(buffer, pool, capacity, size_class);
}

struct buffer *buffer_new_shared(size_t capacity)
{
    if (capacity < BUFFER_SHARED_BYTES_MIN || capacity > REGION_BYTES) {
        return buffer_new(capacity);
    }
    const uint32_t size_class = class_of(capacity);
    struct pool *pool = &pools[thread_shard(pool_count())];
    struct buffer *buffer = region_take(pool, REGION_SHARED, size_class);
    return buffer != NULL ? buffer_begin(buffer, pool, class_bytes(size_class), size_class) : buffer_new(capacity);
}

bool buffer_is_shared(const struct buffer *buffer)
{
    return buffer->region != NULL && buffer->region->kind == REGION_SHARED;
}

void buffer_abandon(struct buffer *buffer)
{
    ASSERT(buffer_is_shared(buffer));
    struct region *region = buffer->region;
    pool_lock(region->pool);
    region->is_abandoned = true;
    list_remove(&region->place);
    pool_unlock(region->pool);
}

struct buffer *buffer_new_view(uint8_t *data, size_t capacity)
{
    struct buffer *view = mem_alloc(sizeof(*view));
    *view = (struct buffer){ .data = data, .len = capacity, .capacity = capacity, .references = 1, .size_class = CLASS_VIEW };
    return view;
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
    if (buffer->region != NULL) {
        region_give(buffer);
    } else if (buffer->size_class == CLASS_VIEW) {
        mem_free(buffer);
    } else {
        block_give(buffer);
    }
}

uint64_t buffer_live_bytes(void)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < THREAD_SHARDS_MAX; i++) {
        bytes += atomic_load(&pools[i].live_bytes);
    }
    return bytes;
}

uint64_t buffer_idle_bytes(void)
{
    return atomic_load(&kept_bytes);
}

void buffer_idle_release(void)
{
    buffer_arena_sweep();
    for (size_t i = 0; i < SPARE_COUNT; i++) {
        spare_age(&spares[REGION_PRIVATE][i]);
        spare_age(&spares[REGION_SHARED][i]);
    }
    for (size_t i = 0; i < THREAD_SHARDS_MAX; i++) {
        for (uint32_t c = 0; c < CLASS_OF_REGIONS; c++) {
            blocks_age(&pools[i], c);
        }
    }
}

void buffer_trim(void)
{
    buffer_idle_release(); /* marks what the second call frees */
    buffer_idle_release();
}
