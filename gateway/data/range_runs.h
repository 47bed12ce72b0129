/*
 * range_runs - recognizes ranged GETs that follow one another through an object, and decides how far to read ahead of them.
 *
 * A run is a series of ranges of which each begins where the previous one ended. From its third range on, the bytes behind it are
 * prefetched: at most as many as the run has asked for so far, and at most RANGE_AHEAD_BYTES_MAX. Only a few runs of each object are
 * remembered, so random ranges hardly ever form one. A wrong guess costs a disk read and never changes an answer.
 *
 * Thread: any.  Memory: a fixed table, in which objects displace one another.
 */
#ifndef GATEWAY_DATA_RANGE_RUNS_H
#define GATEWAY_DATA_RANGE_RUNS_H

#include <stdint.h>

#define RANGE_AHEAD_BYTES_MAX (16u << 20)
#define RANGE_RUN_BYTES_MIN   (256u << 10) /* a run has read this much before the first range that prefetches */
#define RANGE_RUNS_PER_OBJECT 4

struct range_runs;

/* Offsets in an object. */
struct byte_range {
    uint64_t first, end;
};

struct range_runs *range_runs_create(void);
void range_runs_destroy(struct range_runs *runs);
/* What to prefetch if `range` is read now; mostly empty. Changes nothing. object: a hash of its name. */
struct byte_range range_runs_plan(struct range_runs *runs, uint64_t object, struct byte_range range);
/* `range` is being read, and `ahead`, which was planned for it, is being prefetched. */
void range_runs_note(struct range_runs *runs, uint64_t object, struct byte_range range, struct byte_range ahead);

#endif
