/*
 * extent_guard - lets the extents of one object pass only when they are safe, and copies those that are not.
 *
 * An extent that loses a node while it is streamed ends with as few as k shards, and its data is no longer in memory. The guard then:
 *   1. reads the stored bytes back, and writes them as a new extent on the disks that are left;
 *   2. puts the copy in the original's place, frees the original's shards, and judges again.
 * The metadata knows neither extent until the owner commits, so a crash at any step leaves only shards for the orphan sweep.
 *
 * Memory: a copy waits for the read budget, but never for the write budget. If it waited for both, copies could each hold what another
 * needs. Instead, only a few copies of a process move bytes at once.
 * Thread: the executor. on_change runs there, never inside a call of the owner, who then calls extent_guard_step().
 */
#ifndef GATEWAY_DATA_EXTENT_GUARD_H
#define GATEWAY_DATA_EXTENT_GUARD_H

#include "gateway/data/extent_writer.h"

/* It must outlive the writers that it has exchanged, which use its window. */
struct extent_guard {
    struct data_store *store;
    struct executor *executor;
    void (*on_change)(void *data);
    void *data;
    uint32_t passed_count; /* the first so many extents are safe */
    bool is_last_round;
    unsigned copy_count; /* of the next extent */
    struct write_window window;
    struct extent_writer *copy; /* NULL: none is being made */
    bool has_turn;
    struct object_reader *reader;
    bool awaits_reader;
    struct buffer *buffer;
    struct slice unwritten; /* in that buffer */
};

void extent_guard_init(struct extent_guard *guard, struct data_store *store, struct executor *executor, void (*on_change)(void *data),
                       void *data);
/* Goes on as far as it can. `are_all`: the object has no further extents. An error means that one of them cannot be made safe. */
MUST_CHECK enum errc extent_guard_step(struct extent_guard *guard, struct extent_writer **writers, uint32_t count, bool are_all,
                                       struct error *e);
/* As extent_writer_check(). */
void extent_guard_check(struct extent_guard *guard);
/* Discards the copy that is being made, if any. */
void extent_guard_stop(struct extent_guard *guard);

#endif
