/*
 * audit_queue - audit lines on their way to one outlet, in order. What the outlet does not take is offered again each second.
 *
 * A line for which there is no room is counted, and a record of the kind "lost" stands where it would have.
 * Thread: audit_queue_add() any; all else the executor.  Memory: AUDIT_QUEUE_BYTES_MAX that wait, and as much that is being passed on.
 */
#ifndef JOURNAL_LOGS_AUDIT_QUEUE_H
#define JOURNAL_LOGS_AUDIT_QUEUE_H

#include "common/base/codec.h"
#include "common/base/env.h"

#include <pthread.h>
#include <stdatomic.h>

#define AUDIT_QUEUE_BYTES_MAX (32u << 20)
#define AUDIT_GATHER_MS 50

struct audit_queue {
    /* set by the outlet, which holds this struct, before audit_queue_init() */
    struct executor *executor;
    const char *name, *node;           /* "file", "target"; of this process */
    void (*pass)(struct audit_queue *queue, struct slice lines); /* ends with audit_queue_passed(), now or later */
    void (*stopped)(struct audit_queue *queue);

    _Atomic uint64_t passed, lost, waiting; /* lines */

    pthread_mutex_t lock;
    struct enc gathered;
    uint64_t untold;                   /* lost, after those that are gathered */
    bool is_awake, has_ended;

    /* the executor's */
    struct task wake;
    struct timer timer;
    struct enc taken;
    size_t taken_at;
    bool stops;
};

void audit_queue_init(struct audit_queue *queue);
void audit_queue_add(struct audit_queue *queue, struct slice line);
/* So many bytes from the first on need no more. e: why the rest was not taken; its code is OK where nothing failed. */
void audit_queue_passed(struct audit_queue *queue, size_t bytes, const struct error *e);
/* `stopped` runs when all is passed on, or lost at the next failure. Lines that come after that are lost. */
void audit_queue_stop(struct audit_queue *queue);
void audit_queue_done(struct audit_queue *queue); /* any thread, once nobody adds */

#endif
