/*
 * line_queue - lines on their way to one outlet, in order. What the outlet does not take is offered again after a pause.
 *
 * A line for which there is no room is counted, and told of where it would have stood.
 * Thread: line_queue_add() any, and it takes no lock while the queue is awake and has room; all else the executor.
 * Memory: kind->bytes_max that wait, and as much that is being passed on.
 */
#ifndef FEATURES_TELEMETRY_LINE_QUEUE_H
#define FEATURES_TELEMETRY_LINE_QUEUE_H

#include "common/base/codec.h"
#include "common/base/env.h"

#include <pthread.h>
#include <stdatomic.h>

#define LINE_GATHER_MS 50

struct gathered_line;
struct line_queue;

struct line_kind {
    size_t bytes_max;
    void (*on_lost)(struct line_queue *queue, uint64_t count, struct enc *notice); /* may append lines that say so; NULL at the end */
    void (*on_delayed)(struct line_queue *queue, const struct error *e);
};

struct line_queue {
    /* set by the outlet, which holds this struct, before line_queue_init() */
    struct executor *executor;
    const struct line_kind *kind;
    const char *name, *node;           /* of the outlet; of this process */
    void (*pass)(struct line_queue *queue, struct slice lines); /* ends with line_queue_passed(), now or later */
    void (*stopped)(struct line_queue *queue);

    _Atomic uint64_t passed, lost, waiting; /* lines */

    _Atomic(struct gathered_line *) newest; /* a stack; NULL: it is closed, and a line must take the lock */
    atomic_size_t gathered_bytes;

    pthread_mutex_t lock;    /* for opening and closing the stack, and for changing the rest */
    _Atomic uint64_t untold; /* lost, after those that are gathered */
    bool is_awake, has_ended;

    /* the executor's */
    struct task wake;
    struct timer timer;
    struct enc taken;
    size_t taken_at;
    uint32_t again_ms; /* the pause after a failure; the outlet may change it */
    bool stops;
};

void line_queue_init(struct line_queue *queue);
void line_queue_add(struct line_queue *queue, struct slice line);
/* So many bytes from the first on need no more. e: why the rest was not taken; its code is OK where nothing failed. */
void line_queue_passed(struct line_queue *queue, size_t bytes, const struct error *e);
/* Instead of that: the outlet will never take these, which are lost. */
void line_queue_refused(struct line_queue *queue, size_t bytes, const struct error *e);
/* `stopped` runs when all is passed on, or lost at the next failure. Lines that come after that are lost. */
void line_queue_stop(struct line_queue *queue);
void line_queue_done(struct line_queue *queue); /* any thread, once nobody adds */

#endif
