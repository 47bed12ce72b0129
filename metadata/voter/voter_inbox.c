/* Commands on their way from any thread to the voter's queue. While the log is busy, they wait here without waking the executor. */
#include "common/base/list.h"
#include "metadata/voter/voter_state.h"

static void on_inbox(struct task *task)
{
    struct voter *voter = container_of(task, struct voter, inbox.task);
    spin_lock_take(&voter->inbox.lock);
    voter->inbox.is_posted = false;
    spin_lock_give(&voter->inbox.lock);
    voter_advance(voter);
    voter_reads_end(voter);
}

/* Gives the lock back. A run of commands always wakes the executor, so that the queue's limit applies while a disk hangs. */
static void inbox_announce(struct voter *voter)
{
    struct voter_inbox *inbox = &voter->inbox;
    const bool is_due = inbox->commands.first != NULL && (!inbox->is_watched || voter_queue_has_run(&inbox->commands));
    const bool wakes = is_due && !inbox->is_posted;
    if (wakes) {
        inbox->is_posted = true;
        voter_reads_begin(voter); /* a close waits for the task */
    }
    spin_lock_give(&inbox->lock);
    if (wakes) {
        inbox->task.run = on_inbox;
        executor_post(voter->executor, &inbox->task);
    }
}

void voter_inbox_put(struct voter *voter, struct rpc_call *call)
{
    spin_lock_take(&voter->inbox.lock);
    voter_queue_append(&voter->inbox.commands, call);
    inbox_announce(voter);
}

void voter_inbox_take(struct voter *voter)
{
    spin_lock_take(&voter->inbox.lock);
    struct rpc_call *call = voter_queue_take_all(&voter->inbox.commands);
    spin_lock_give(&voter->inbox.lock);
    while (call != NULL) {
        struct rpc_call *next = call->next;
        voter_on_propose(call);
        call = next;
    }
}

void voter_inbox_watch(struct voter *voter, bool is_watched)
{
    spin_lock_take(&voter->inbox.lock);
    voter->inbox.is_watched = is_watched;
    inbox_announce(voter);
}
