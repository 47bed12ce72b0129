/* Acts: what a kind does about one row, or in opening and closing. Each command goes with the run's fences. */
#include "common/base/bytes.h"
#include "common/base/digest.h"
#include "common/base/level.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/jobs/job_run.h"

#define WEIGHT_BYTES (256u << 10) /* count as one more row */

static bool is_done(enum job_result result)
{
    return result == ROW_DONE || result == ROW_AS_IS;
}

void job_row_count(struct job_run *job, const struct job_row *row, enum job_result result)
{
    struct run *run = run_of(job);
    struct job_metrics *metrics = &job->shop->metrics;
    if (result >= ROW_NO_ROOM && job->shop->level < LEVEL_REWRITES) { /* older programs could not read the range */
        result = ROW_UNAVAILABLE;
    }
    uint64_t bytes = is_done(result) ? row->entry->row.size : 0;
    run->range.counts.results[result]++;
    run->range.counts.results[ROW_DONE] += result == ROW_AS_IS;
    run->range.counts.bytes += bytes;
    if (!job->head.dry_run) {
        atomic_fetch_add(&metrics->results[job->head.kind][result], 1);
        atomic_fetch_add(&metrics->results[job->head.kind][ROW_DONE], result == ROW_AS_IS);
        atomic_fetch_add(&metrics->bytes[job->head.kind], bytes);
    }
    report_line(run, row, result);
}

uint64_t job_nonce(const struct job_run *job, const struct job_row *row)
{
    uint8_t numbers[16], hash[SHA256_BYTES];
    store_le64(numbers, job->head.secret);
    const struct meta_row *version = &row->entry->row;
    store_le64(numbers + 8, version->seq ^ (version->is_imported ? version->nonce : 0)); /* imports of different keys may share a seq */
    sha256_once(numbers, sizeof(numbers), hash);
    return load_le64(hash);
}

struct job_act *job_act_begin(struct job_run *job, const struct job_row *row, size_t state_bytes, uint64_t bytes)
{
    struct run *run = run_of(job);
    if (row != NULL && job->head.dry_run) {
        job_row_count(job, row, ROW_DONE);
        return NULL;
    }
    struct job_act *act = mem_zalloc(sizeof(*act));
    act->run = job;
    act->row = row != NULL ? *row : (struct job_row){ .entry = NULL };
    act->state = state_bytes > 0 ? mem_zalloc(state_bytes) : NULL;
    act->weight = bytes / WEIGHT_BYTES < JOB_ACT_WEIGHT_MAX ? (unsigned)(bytes / WEIGHT_BYTES) + 1 : JOB_ACT_WEIGHT_MAX;
    run->pending++;
    run->weight += act->weight;
    run->page_bytes += bytes;
    return act;
}

/* What is broken off is not counted: its page is done again. */
void job_act_end(struct job_act *act, enum job_result result)
{
    struct run *run = run_of(act->run);
    if (act->row.entry != NULL && (is_done(result) || !job_is_over(act->run))) {
        job_row_count(act->run, &act->row, result);
    }
    if (act->ended != NULL) {
        act->ended(act, result);
    }
    job_bytes_free(act);
    job_key_free(act);
    job_tier_release(act);
    meta_call_end(&act->call);
    run->pending--;
    run->weight -= act->weight;
    mem_free(act->state);
    mem_free(act);
    run_tick(run);
}

void job_act_weigh(struct job_act *act, unsigned weight)
{
    struct run *run = run_of(act->run);
    run->weight = run->weight - act->weight + weight;
    act->weight = weight;
    run_tick(run);
}

bool job_act_suspend_if_due(struct job_act *act)
{
    struct run *run = run_of(act->run);
    if (!run_page_is_late(run)) {
        return false;
    }
    run->is_suspended = true;
    act->row.entry = NULL;
    job_act_end(act, ROW_CHANGED);
    return true;
}

/* What cannot be done for one row does not keep the others waiting; what the whole job needs makes it fail. */
static void act_go_on(struct job_act *act, bool is_command)
{
    const struct meta_op *op = &act->call.op;
    if (run_call_holds(run_of(act->run), op, is_command)) {
        act->next(act);
        return;
    }
    if (op->status != ERRC_OK && !job_call_passing(op) && (act->row.entry == NULL || op->status == ERRC_NO_SPACE)) {
        job_fail(act->run, op->error.text);
    } else if (op->status != ERRC_OK && !job_call_passing(op)) {
        LOG_WARN(log_event("job_row_failed"), log_u64("job", act->run->number), log_error_of(&op->error));
    }
    job_act_end(act, ROW_ERROR);
}

static void query_answered(struct meta_op *op)
{
    act_go_on(op->data, false);
}

void job_act_query(struct job_act *act, const struct meta_query *query, job_step *next)
{
    act->next = next;
    job_call_query(&act->run->shop->caller, &act->call, query, query_answered, act);
}

static void command_answered(struct meta_op *op)
{
    struct job_act *act = op->data;
    struct job_shop *shop = act->run->shop;
    job_pace_note(&shop->pace, env_now_ns(shop->caller.env) - act->asked_ns);
    job_bytes_settle(act);
    job_tier_release(act);
    act_go_on(act, true);
}

void job_act_propose(struct job_act *act, const struct meta_command *command, job_step *next)
{
    const struct job_caller *caller = &act->run->shop->caller;
    struct meta_job_change fences[JOB_FENCES_MAX];
    act->next = next;
    act->asked_ns = env_now_ns(caller->env);
    job_call_step(caller, &act->call, fences, run_fences(run_of(act->run), fences), command, command_answered, act);
}

void job_act_propose_unfenced(struct job_act *act, const struct meta_command *command, job_step *next)
{
    const struct job_caller *caller = &act->run->shop->caller;
    act->next = next;
    act->asked_ns = env_now_ns(caller->env);
    job_call_propose(caller, &act->call, command, command_answered, act);
}

static enum job_result result_of(enum meta_outcome outcome)
{
    switch (outcome) {
    case META_OK:
    case META_EXISTS: return ROW_DONE; /* by the run before, which did not live to say so */
    case META_NO_KEY:
    case META_NO_VERSION:
    case META_NO_UPLOAD:
    case META_PRECONDITION: return ROW_CHANGED;
    case META_LOCKED: return ROW_LOCKED;
    case META_QUOTA: return ROW_QUOTA;
    case META_TOO_LARGE: return ROW_TOO_LARGE;
    case META_WEAKER:
        return ROW_WEAKER;
    case META_STALE: return ROW_UNAVAILABLE;
    default: return ROW_ERROR;
    }
}

void job_act_conclude(struct job_act *act)
{
    enum meta_outcome outcome = (enum meta_outcome)act->call.op.result.outcome;
    if (outcome == META_NO_BUCKET) {
        job_fail(act->run, act->run->head.target.bucket_id != 0 ? "the bucket that it writes to was deleted" : "its bucket was deleted");
    }
    job_act_end(act, result_of(outcome));
}
