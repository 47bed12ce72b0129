/*
 * admin_turn - one command, which the admin thread steers. That thread serves other commands whenever this one waits or works for long.
 *
 *   step -> (struct admin_wait: a timer, a long read, or a read of the identities) -> cleanup of a deleted user or key -> finish
 *     ^------ repeats, or is resumed
 *
 * `cairn status` needs the admin thread, so a step whose work grows with the data runs beside it, and stops when its caller leaves
 * (features/service/caller_watch.h). Changes read and write whole settings, so they run one at a time, on whichever thread.
 *
 * Quotas and rates refer to users and keys by name. A cleanup that is still pending therefore runs before the next change of any kind:
 * it can neither hit a new user of the same name nor leave the old limits to that user.
 */
#ifndef SERVER_ADMIN_ADMIN_TURN_H
#define SERVER_ADMIN_ADMIN_TURN_H

#include "common/base/env.h"
#include "features/service/admin_query.h"
#include "features/service/caller_watch.h"
#include "gateway/request/fair_lane.h"

/* A long step must not use what belongs to the admin thread, nor hold the topology lock while it walks a table. */
enum admin_work {
    WORK_SHORT_CHANGE,
    WORK_SHORT_READ,
    WORK_LONG_READ,
    WORK_LONG_CHANGE,
    WORK_SITE_CHANGE, /* long, and never interrupted, because it may change another site before this one */
};

struct admin_turn {
    struct server *server;
    const char *name;                                   /* long reads of one name cannot occupy all threads */
    enum admin_work (*work_of)(struct admin_turn *run); /* on the admin thread, before each step */
    void (*step)(struct admin_turn *run);
    void (*finish)(struct admin_turn *run); /* once, on the admin thread; it may free the run */
    struct caller_watch caller;
    struct admin_wait wait;
    struct error cleanup_error; /* if it is set, `finish` answers with it */

    /* admin_turn.c's */
    struct task *suspension;
    enum admin_work work;
    bool has_cleanup;
    struct timer timer;
    struct list link; /* among the changes that wait */
    struct fair_call reading;
};

void admin_turn_start(struct admin_turn *run); /* from any thread */
/* For a step. `begin` runs on the admin thread once the step has returned, and arranges for admin_turn_resume(). */
void admin_turn_suspend(struct admin_turn *run, struct task *begin);
void admin_turn_resume(struct admin_turn *run); /* on the admin thread: the step runs again */
bool admin_turn_changes(const struct admin_turn *run);
bool admin_work_is_long(enum admin_work work);
/* For a change: runs the pending cleanup, if there is one. */
void admin_cleanup_flush(struct server *server);
void admin_threads_stop(struct server *server); /* after the last turn */

#endif
