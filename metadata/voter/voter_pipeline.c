/*
 * A run is some consecutive committed entries, with the draft (machine_draft.h) that applies them.
 *
 *                  PAUSED
 *                    | |
 *   LOOKING ------> READY --decide--> WRITING -----------------> WRITTEN --> answered
 *   meta-ahead        |               meta-hash, meta-write --> FAILED
 *                     +---------------------------------------> FAILED
 *
 * Runs are decided, written and answered in the order of the log. One that fails, or fills its draft early, stops the pipeline: the
 * runs before it end normally, those after it are dropped, and it is finished directly.
 * Thread: the voter's executor, which alone uses `state` and `next`. The other members belong to the thread that has the run's task.
 */
#include "metadata/voter/voter_pipeline.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "metadata/voter/voter_state.h"

#define THRESHOLD_COMMANDS 12         /* fewer do not repay the thread switches */
#define RUN_COMMANDS       128        /* a run takes no further entry once it has this many, */
#define RUN_BYTES          (1U << 20) /* or this size */
#define DECIDE_NS 10000000U /* at a stretch, so that raft's messages and timers get their turn */

enum run_state { RUN_LOOKING, RUN_READY, RUN_PAUSED, RUN_WRITING, RUN_WRITTEN, RUN_FAILED };

struct run_command {
    uint64_t index;
    uint32_t sub;
    struct slice bytes; /* borrowed from the window; NULL stands for an entry of another type */
};

struct pipeline_run {
    struct task task;
    struct voter *voter;
    struct pipeline_run *next;
    enum run_state state;
    struct machine_draft *draft;
    uint64_t last_index;
    struct run_command *commands;
    size_t count, decided_count;
    struct enc results;
    size_t *result_ends;
    struct error error;
};

static void runs_decide(struct voter *voter);

/* ---- other threads ---- */

static void run_post(struct pipeline_run *run, struct executor *executor, void (*step)(struct task *task))
{
    run->task.run = step;
    executor_post(executor, &run->task);
}

static void on_ready(struct task *task)
{
    struct pipeline_run *run = container_of(task, struct pipeline_run, task);
    struct voter *voter = run->voter;
    run->state = RUN_READY;
    runs_decide(voter);
    if (voter->pipeline.is_stopping) {
        voter_advance(voter);
    }
}

static void on_look(struct task *task)
{
    struct pipeline_run *run = container_of(task, struct pipeline_run, task);
    for (size_t i = 0; i < run->count; i++) {
        if (run->commands[i].bytes.data != NULL) {
            machine_draft_look_ahead(run->draft, run->commands[i].bytes);
        }
    }
    run_post(run, run->voter->executor, on_ready);
}

static void on_written(struct task *task)
{
    struct pipeline_run *run = container_of(task, struct pipeline_run, task);
    run->state = run->error.code == ERRC_OK ? RUN_WRITTEN : RUN_FAILED;
    run->voter->pipeline.is_stopping |= run->state == RUN_FAILED;
    voter_advance(run->voter);
}

static void on_write(struct task *task)
{
    struct pipeline_run *run = container_of(task, struct pipeline_run, task);
    run->error.code = machine_draft_write(run->draft, &run->error);
    run_post(run, run->voter->executor, on_written);
}

static void on_hash(struct task *task)
{
    struct pipeline_run *run = container_of(task, struct pipeline_run, task);
    machine_draft_hash(run->draft);
    run_post(run, run->voter->pipeline.writer, on_write);
}

/* ---- beginning runs ---- */

/* Counts the entry's commands, and lists them unless ret_commands is NULL. 0: it is malformed, which the direct path reports. */
static size_t entry_split(const struct voter *voter, uint64_t index, struct run_command *ret_commands)
{
    const struct voter_entry *entry = window_at(&voter->window, index);
    const bool has_commands = entry->type == RAFT_CORE_COMMAND;
    struct dec dec = dec_of(enc_slice(&entry->data));
    const uint32_t count = has_commands ? dec_u32(&dec) : 1;
    for (uint32_t sub = 0; sub < count && !dec.failed; sub++) {
        const struct slice bytes = has_commands ? dec_raw(&dec, dec_u32(&dec)) : slice_of(NULL, 0);
        dec.failed |= has_commands && bytes.len == 0;
        if (ret_commands != NULL) {
            ret_commands[sub] = (struct run_command){ index, sub, bytes };
        }
    }
    return !has_commands || voter_entry_has_ended(&dec) ? count : 0;
}

/* Returns the number of commands in a run from this entry on. */
static size_t run_measure(const struct voter *voter, uint64_t index)
{
    size_t count = 0, bytes = 0;
    for (; voter_may_apply(voter, index) && count < RUN_COMMANDS && bytes < RUN_BYTES; index++) {
        const size_t entry_count = entry_split(voter, index, NULL);
        count += entry_count;
        bytes += window_at(&voter->window, index)->data.len;
        if (entry_count == 0 || voter_compare_wants(index)) { /* the chain is known only at the end of a run */
            break;
        }
    }
    return count;
}

static struct pipeline_run *run_create(struct voter *voter, uint64_t index, size_t count)
{
    struct pipeline_run *run = mem_zalloc(sizeof(*run));
    run->voter = voter;
    run->draft = machine_draft_create(voter->stores.now->machine);
    run->commands = mem_alloc(count * sizeof(*run->commands));
    run->result_ends = mem_alloc(count * sizeof(*run->result_ends));
    for (; run->count < count; index++) {
        run->count += entry_split(voter, index, &run->commands[run->count]);
        run->last_index = index;
    }
    return run;
}

static void run_free(struct pipeline_run *run)
{
    enc_free(&run->results);
    mem_free(run->result_ends);
    mem_free(run->commands);
    mem_free(run);
}

/* Too few commands wait for more, or for the pipeline to empty. So does a store that has to move. */
static bool run_begin(struct voter *voter)
{
    struct voter_pipeline *pipeline = &voter->pipeline;
    if (pipeline->is_stopping || pipeline->run_count == MACHINE_DRAFTS_MAX || voter_store_must_move(voter)) {
        return false;
    }
    const uint64_t index = (pipeline->first != NULL ? pipeline->last->last_index : voter->applied.index) + 1;
    const size_t count = run_measure(voter, index);
    if (count < atomic_load(&pipeline->threshold)) {
        return false;
    }
    struct pipeline_run *run = run_create(voter, index, count);
    if (pipeline->first == NULL) {
        pipeline->first = run;
        pipeline->progress_ns = env_now_ns(voter->env);
    } else {
        pipeline->last->next = run;
    }
    pipeline->last = run;
    pipeline->run_count++;
    run_post(run, pipeline->readers, on_look);
    return true;
}

bool voter_pipeline_fill(struct voter *voter)
{
    while (run_begin(voter)) {
    }
    return voter->pipeline.first != NULL;
}

/* ---- deciding ---- */

/* In the draft, or directly once that is closed. */
static enum errc command_decide(struct pipeline_run *run, const struct run_command *command)
{
    struct machine *machine = run->voter->stores.now->machine;
    const struct slice *bytes = command->bytes.data != NULL ? &command->bytes : NULL;
    if (run->draft != NULL) {
        return machine_draft_decide(run->draft, command->index, command->sub, bytes, &run->results, &run->error);
    }
    return bytes != NULL ? machine_apply(machine, command->index, command->sub, *bytes, &run->results, &run->error)
                         : machine_skip_to(machine, command->index, command->sub, &run->error);
}

static bool can_decide_more(const struct pipeline_run *run)
{
    return run->decided_count < run->count && run->error.code == ERRC_OK && (run->draft == NULL || !machine_draft_is_full(run->draft));
}

static void next_decide(struct pipeline_run *run)
{
    run->error.code = command_decide(run, &run->commands[run->decided_count]);
    run->result_ends[run->decided_count++] = run->results.len;
}

static void run_decide(struct voter *voter, struct pipeline_run *run, uint64_t until_ns)
{
    if (run->decided_count == 0) {
        voter->pipeline.decided_index = run->last_index;
        voter_read_applying(voter);
        machine_draft_begin(run->draft);
    }
    do {
        next_decide(run);
    } while (can_decide_more(run) && env_now_ns(voter->env) < until_ns);
    if (can_decide_more(run)) {
        run->state = RUN_PAUSED;
        run_post(run, voter->executor, on_ready);
        return;
    }
    run->state = run->error.code == ERRC_OK ? RUN_WRITING : RUN_FAILED;
    voter->pipeline.is_stopping = run->state == RUN_FAILED || run->decided_count < run->count;
    if (run->state == RUN_WRITING) {
        run_post(run, voter->pipeline.hasher, on_hash);
    }
}

static void runs_decide(struct voter *voter)
{
    voter->pipeline.is_stopping |= voter->life.dead;
    const uint64_t until_ns = env_now_ns(voter->env) + DECIDE_NS;
    for (struct pipeline_run *run = voter->pipeline.first; run != NULL && !voter->pipeline.is_stopping; run = run->next) {
        if (run->state == RUN_READY) {
            run_decide(voter, run, until_ns);
        }
        if (run->state == RUN_LOOKING || run->state == RUN_PAUSED) {
            return;
        }
    }
}

/* ---- ending runs ---- */

static struct pipeline_run *oldest_take(struct voter *voter)
{
    struct pipeline_run *run = voter->pipeline.first;
    voter->pipeline.first = run->next;
    voter->pipeline.run_count--;
    voter->pipeline.progress_ns = env_now_ns(voter->env);
    machine_draft_close(run->draft);
    run->draft = NULL;
    return run;
}

static void run_answer(struct voter *voter, const struct pipeline_run *run)
{
    for (size_t i = 0; i < run->decided_count && !voter->life.dead; i++) {
        if (run->commands[i].sub == 0) {
            voter_entry_applied(voter, run->commands[i].index, &run->results, i > 0 ? run->result_ends[i - 1] : 0, &run->result_ends[i]);
            atomic_fetch_add(&voter->pipeline.entry_count, 1);
        }
    }
}

static bool is_complete(const struct pipeline_run *run)
{
    return run != NULL && run->state == RUN_WRITTEN && run->decided_count == run->count;
}

static bool has_posted_runs(const struct voter_pipeline *pipeline)
{
    for (const struct pipeline_run *run = pipeline->first; run != NULL; run = run->next) {
        if (run->state == RUN_LOOKING || run->state == RUN_PAUSED || run->state == RUN_WRITING) {
            return true;
        }
    }
    return false;
}

/* Only to the end of the entry. The later ones are taken up anew. */
static void run_finish_directly(struct voter *voter, struct pipeline_run *run)
{
    while (can_decide_more(run) && run->commands[run->decided_count].sub > 0) {
        next_decide(run);
    }
    if (run->error.code == ERRC_OK) {
        run_answer(voter, run);
    } else {
        voter_apply_again(voter, voter->pipeline.decided_index, &run->error);
    }
}

/* The oldest run is the cause, unless the voter has died. Then its next start opens the state anew. */
static void pipeline_stop(struct voter *voter)
{
    struct pipeline_run *oldest = voter->pipeline.first != NULL ? oldest_take(voter) : NULL;
    while (voter->pipeline.first != NULL) {
        run_free(oldest_take(voter));
    }
    if (oldest != NULL) {
        if (!voter->life.dead) {
            run_finish_directly(voter, oldest);
        }
        run_free(oldest);
    }
    voter->pipeline.is_stopping = false;
    voter->pipeline.decided_index = 0;
    voter_read_applied(voter);
}

void voter_pipeline_advance(struct voter *voter)
{
    struct voter_pipeline *pipeline = &voter->pipeline;
    if (pipeline->first == NULL) {
        return;
    }
    while (is_complete(pipeline->first)) {
        struct pipeline_run *run = oldest_take(voter);
        run_answer(voter, run);
        run_free(run);
    }
    if (pipeline->first == NULL) {
        pipeline->decided_index = 0;
    }
    pipeline->is_stopping |= voter->life.dead;
    if (pipeline->is_stopping && !has_posted_runs(pipeline)) {
        pipeline_stop(voter);
    }
    if (!voter->life.dead) {
        voter_lease_update(voter); /* a new leader may be ready now */
    }
}

/* ---- life cycle ---- */

void voter_pipeline_open(struct voter *voter)
{
    struct env *env = voter->env;
    const unsigned threads = voter->kv_options.background_threads;
    voter->pipeline.readers = env->vt->executor_create(env, "meta-ahead", threads < MACHINE_DRAFTS_MAX ? threads : MACHINE_DRAFTS_MAX);
    voter->pipeline.hasher = env->vt->executor_create(env, "meta-hash", 1);
    voter->pipeline.writer = env->vt->executor_create(env, "meta-write", 1);
    voter_pipeline_set_threshold(voter, THRESHOLD_COMMANDS);
}

void voter_pipeline_done(struct voter *voter)
{
    ASSERT(voter->pipeline.first == NULL);
    executor_destroy(voter->pipeline.readers);
    executor_destroy(voter->pipeline.hasher);
    executor_destroy(voter->pipeline.writer);
}

void voter_pipeline_set_threshold(struct voter *voter, unsigned command_count)
{
    ASSERT(command_count > 0);
    atomic_store(&voter->pipeline.threshold, command_count);
}

uint64_t voter_pipeline_entry_count(const struct voter *voter)
{
    return atomic_load(&voter->pipeline.entry_count);
}
