/* The end of a voter: what is under way ends first. */
#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "metadata/voter/voter_state.h"

/* Nothing is at the mirrors or the copier, and all is applied that can be. */
bool voter_idle(const struct voter *voter)
{
    bool applied = voter->applied.index >= voter->raft.commit_index || voter->applied.index >= voter->log.durable_index;
    return voter->log.phase == PHASE_IDLE && !voter->log.write_under_way && !voter->checkpoints.under_way && voter->join.mirror < 0 &&
           !voter->fetch.under_way && !voter->retention.is_sweeping && voter->pipeline.first == NULL &&
           (voter->life.dead || (voter_log_is_written(voter) && applied && !voter->applied.posted));
}

void voter_reads_begin(struct voter *voter)
{
    atomic_fetch_add(&voter->closing.queries, 1);
}

void voter_reads_end(struct voter *voter)
{
    atomic_fetch_sub(&voter->closing.queries, 1);
}

void voter_free(struct voter *voter)
{
    voter_entries_abandon(voter, "this voter is stopping; the command may have been applied");
    voter_pipeline_done(voter);
    voter_log_done(voter);
    voter_raft_close(voter);
    voter_checkpoints_done(voter);
    voter_stores_done(voter);
    voter_dirs_done(voter);
    executor_destroy(voter->copier);
    voter_leases_done(&voter->leases);
    mem_free(voter);
}

static void close_finish(struct task *task);

static void on_close_timer(struct task *task)
{
    struct timer *timer = container_of(task, struct timer, task);
    close_finish(&container_of(timer, struct voter, closing.timer)->closing.task);
}

static void close_finish(struct task *task)
{
    struct voter *voter = container_of(task, struct voter, closing.task);
    void (*done)(void *data) = voter->closing.done;
    void *data = voter->closing.data;
    if (!voter_idle(voter)) { /* applying the last entry made a mirror leave: its generation comes first */
        voter->closing.posted = false;
        voter_advance(voter);
        return;
    }
    if (atomic_load(&voter->closing.queries) > 0 || voter->raft.sends > 0 || voter->compare.waiting > 0) { /* they end soon */
        voter->closing.timer.task.run = on_close_timer;
        timer_start(voter->executor, &voter->closing.timer, 1);
        return;
    }
    ASSERT(voter->peers != NULL || voter->life.dead || voter->log.last_type != RAFT_CORE_COMMAND); /* it is sealed */
    timer_stop(voter->executor, &voter->log.seal_timer);
    timer_stop(voter->executor, &voter->log.gather_timer);
    timer_stop(voter->executor, &voter->life.timer);
    timer_stop(voter->executor, &voter->join.rest_timer);
    timer_stop(voter->executor, &voter->checkpoints.timer);
    voter_raft_end(voter);
    voter_free(voter);
    done(data);
}

void voter_close_look(struct voter *voter)
{
    if (voter->closing.begun && !voter->closing.posted && voter_idle(voter) && voter->queue.first == NULL) {
        voter->closing.posted = true;
        voter->closing.task.run = close_finish;
        executor_post(voter->executor, &voter->closing.task);
    }
}

static void on_close(struct task *task)
{
    struct voter *voter = container_of(task, struct voter, closing.task);
    ASSERT(!voter->closing.begun);
    voter_inbox_take(voter); /* what came before the close is still accepted */
    voter->closing.begun = true;
    if (voter->peers != NULL) {
        voter_fetch_cancel(voter);
        voter_yield_for_good(voter);
        voter_queue_fail(voter, "this voter is stopping");
    }
    voter_advance(voter);
}

void voter_close(struct voter *voter, void (*done)(void *data), void *data)
{
    voter->closing.done = done;
    voter->closing.data = data;
    voter->closing.task.run = on_close;
    executor_post(voter->executor, &voter->closing.task);
}
