/*
 * admin_turn - one command on the admin thread, which serves other commands whenever this one waits.
 *
 *   step -> (struct admin_wait: a timer, or a read of the identities) -> cleanup of a deleted user or key -> finish
 *     ^------ repeats, or is resumed
 *
 * Quotas and rates refer to users and keys by name. A cleanup that is still pending therefore runs before the next change of any kind:
 * it can neither hit a new user of the same name nor leave the old limits to that user.
 */
#ifndef SERVER_ADMIN_ADMIN_TURN_H
#define SERVER_ADMIN_ADMIN_TURN_H

#include "common/base/env.h"
#include "features/service/admin_query.h"

struct admin_turn {
    struct server *server;
    void (*step)(struct admin_turn *run);
    void (*finish)(struct admin_turn *run); /* once; it may free the run */
    struct admin_wait wait;
    bool is_suspended;          /* set by a step that has arranged for admin_turn_resume() */
    struct error cleanup_error; /* if it is set, `finish` answers with it */
    struct timer timer;
};

void admin_turn_start(struct admin_turn *run);  /* from any thread */
void admin_turn_resume(struct admin_turn *run); /* runs the step again */
/* Runs the pending cleanup, if there is one. */
void admin_cleanup_flush(struct server *server);

#endif
