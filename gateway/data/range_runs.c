#include "gateway/data/range_runs.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/base/spin_lock.h"

#include <string.h>

#define OBJECTS_MAX    1024
#define RUN_RANGES_MIN 2 /* before the first range that prefetches */

struct range_run {
    struct byte_range read;
    uint64_t range_count; /* 0: unused */
    uint64_t prefetched_end;
};

struct object_runs {
    struct spin_lock lock;
    uint64_t object;
    struct range_run runs[RANGE_RUNS_PER_OBJECT]; /* the most recent first */
};

struct range_runs {
    struct object_runs objects[OBJECTS_MAX];
};

struct range_runs *range_runs_create(void)
{
    struct range_runs *runs = mem_zalloc(sizeof(*runs));
    for (unsigned i = 0; i < OBJECTS_MAX; i++) {
        spin_lock_init(&runs->objects[i].lock);
    }
    return runs;
}

void range_runs_destroy(struct range_runs *runs)
{
    mem_free(runs);
}

/* The index of the run that ends at `offset`, or RANGE_RUNS_PER_OBJECT. */
static unsigned run_find(const struct object_runs *slot, uint64_t offset)
{
    unsigned index = 0;
    while (index < RANGE_RUNS_PER_OBJECT && (slot->runs[index].range_count == 0 || slot->runs[index].read.end != offset)) {
        index++;
    }
    return index;
}

/* The window is refilled only when half of it has been used, so that the disks get few large reads. */
static struct byte_range run_plan(const struct range_run *run, struct byte_range range)
{
    const uint64_t run_bytes = range.end - run->read.first;
    const uint64_t window_bytes = run_bytes < RANGE_AHEAD_BYTES_MAX ? run_bytes : RANGE_AHEAD_BYTES_MAX;
    const uint64_t first = run->prefetched_end > range.end ? run->prefetched_end : range.end;
    const bool is_established = run->range_count >= RUN_RANGES_MIN && run->read.end - run->read.first >= RANGE_RUN_BYTES_MIN;
    if (!is_established || first - range.end > window_bytes / 2) {
        return (struct byte_range){ 0, 0 };
    }
    return (struct byte_range){ first, range.end + window_bytes };
}

struct byte_range range_runs_plan(struct range_runs *runs, uint64_t object, struct byte_range range)
{
    ASSERT(range.first < range.end && range.end <= UINT64_MAX - RANGE_AHEAD_BYTES_MAX);
    struct object_runs *slot = &runs->objects[object % OBJECTS_MAX];
    struct byte_range ahead = { 0, 0 };
    spin_lock_take(&slot->lock);
    const unsigned index = run_find(slot, range.first);
    if (slot->object == object && index < RANGE_RUNS_PER_OBJECT) {
        ahead = run_plan(&slot->runs[index], range);
    }
    spin_lock_give(&slot->lock);
    return ahead;
}

/* Moves the run that ends at `offset` to the front. If there is none, a new one replaces the oldest. */
static struct range_run *run_promote(struct object_runs *slot, uint64_t offset)
{
    unsigned index = run_find(slot, offset);
    if (index == RANGE_RUNS_PER_OBJECT) {
        slot->runs[--index] = (struct range_run){ .read = { offset, offset } };
    }
    const struct range_run run = slot->runs[index];
    memmove(&slot->runs[1], &slot->runs[0], index * sizeof(run));
    slot->runs[0] = run;
    return &slot->runs[0];
}

void range_runs_note(struct range_runs *runs, uint64_t object, struct byte_range range, struct byte_range ahead)
{
    ASSERT(range.first < range.end);
    struct object_runs *slot = &runs->objects[object % OBJECTS_MAX];
    spin_lock_take(&slot->lock);
    if (slot->object != object) {
        slot->object = object;
        memset(slot->runs, 0, sizeof(slot->runs));
    }
    struct range_run *run = run_promote(slot, range.first);
    run->read.end = range.end;
    run->range_count++;
    if (ahead.end > run->prefetched_end) {
        run->prefetched_end = ahead.end;
    }
    spin_lock_give(&slot->lock);
}
