/*
 * audit_outlets - where an audit_queue leads: a file (audit_file.c), or a target of events (audit_target.c).
 *
 * Each has a queue of its own, so that one that stands still holds up no other. Thread: any, but a stop runs on the queue's executor.
 */
#ifndef JOURNAL_LOGS_AUDIT_OUTLETS_H
#define JOURNAL_LOGS_AUDIT_OUTLETS_H

#include "journal/journal_shop.h"
#include "journal/logs/audit_queue.h"

#define AUDIT_TARGET_STOP_MS 10000 /* for what waits when the process stops */

struct audit_outlet {
    struct audit_queue queue;
    void (*stop)(struct audit_outlet *outlet); /* on queue.executor; ends with `stopped` */
    void (*stopped)(void *data);               /* set by the caller, with the next */
    void *stopped_data;
    void (*destroy)(struct audit_outlet *outlet); /* after that, once nobody adds; not on that executor */
};

/* Appends, on a thread of its own; the file is opened anew each time, so it may be rotated. Borrows. */
struct audit_outlet *audit_file_open(struct env *env, const char *path, const char *node);
MUST_CHECK enum errc audit_file_probe(const char *path, struct error *e); /* can it be written now? Makes it */
/* The target need not be there yet. Borrows. */
struct audit_outlet *audit_target_open(struct journal_shop *shop, const char *target);

#endif
