/*
 * row_lease - one process at a time holds a row of the jobs table: a job's range, or the delivery to a target or remote.
 *
 *   FREE -> TAKING -> HELD <-> SAVING        a take that fails, and a save that is fenced, lead back to FREE
 *
 * Taking the row gives it a new generation, which fences the previous holder. The holder saves a higher beat every ROW_LEASE_BEAT_MS.
 * Another process may take the row once it has seen no change for ROW_LEASE_MS on its own clock. Thread: the caller's executor.
 */
#ifndef FEATURES_SERVICE_ROW_LEASE_H
#define FEATURES_SERVICE_ROW_LEASE_H

#include "features/service/job_call.h"

#define ROW_LEASE_BEAT_MS 1500
#define ROW_LEASE_MS      6000

enum row_lease_state { ROW_LEASE_FREE, ROW_LEASE_TAKING, ROW_LEASE_HELD, ROW_LEASE_SAVING };

struct row_lease {
    enum row_lease_state state;
    uint64_t generation; /* while it is FREE, the owner sets the one that it has read */
    bool writes_own_row;
    struct meta_call call;
};

/* Takes or saves the row. The first change names it, and so does the last one if the row is written. `done` calls row_lease_settle(). */
void row_lease_write(const struct job_caller *caller, struct row_lease *lease, const struct meta_job_change *changes, uint32_t count,
                     void (*done)(struct meta_op *op), void *data);
/* Returns whether the row is held. A save without an answer keeps it: only a fence proves that it is lost. */
bool row_lease_settle(struct row_lease *lease);

static inline bool row_lease_is_busy(const struct row_lease *lease)
{
    return lease->state == ROW_LEASE_TAKING || lease->state == ROW_LEASE_SAVING;
}

/* Another process's row, and since when it has looked like this. */
struct row_watch {
    uint64_t id, generation, beat, since_ns;
};

/* Whether the lease has expired. Rows may share a watch: a second row waits until the first has had its time. */
bool row_watch_expired(struct row_watch *watch, const struct meta_job *row, uint64_t beat, uint64_t now_ns);

#endif
