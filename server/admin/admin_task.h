/*
 * admin_task - runs a call that has passed admin_gate.h as an admin_turn, and records it before it is answered.
 *
 *   the request's loop -> the admin thread: run, wait, audit record -> the loop: reply
 */
#ifndef SERVER_ADMIN_ADMIN_TASK_H
#define SERVER_ADMIN_ADMIN_TASK_H

#include "server/admin/admin_client.h"
#include "server/admin/admin_gate.h"
#include "server/admin/admin_turn.h"

struct admin_task {
    struct admin_turn turn;
    struct server *server;
    struct admin_call *call;
    struct admin_caller *caller;
    const char *name; /* as in struct admin_turn, like the next */
    enum admin_work (*work_of)(struct admin_task *task);
    unsigned (*run)(struct admin_task *task);                                 /* returns the status; may be repeated, as turn.wait says */
    void (*fail)(struct admin_task *task, unsigned status, const char *text); /* replaces the answer after a failed cleanup */
    void (*reply)(struct admin_task *task);   /* answers the call, and may free the task */

    /* Every call other than a GET is recorded with its method and path. `run` may add to that, or waive it. */
    struct admin_request change;
    bool needs_no_record;
    unsigned status;
    struct task task;
    struct admin_client client;
};

void admin_task_start(struct admin_task *task); /* on the request's loop */

#endif
