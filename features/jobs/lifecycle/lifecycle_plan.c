#include "features/jobs/lifecycle/lifecycle_plan.h"

#include "common/messages/lifecycle_pause.h"
#include "features/jobs/lifecycle/lifecycle_progress.h"

#define ARENA_BYTES (1u << 20)

struct plan {
    struct meta_call bucket, pause;
    struct lifecycle_pause_term pause_term;
    const struct meta_job *row;
    struct arena arena;
    struct lifecycle_progress progress;
    struct job_submit submit;
};

static uint32_t pass_begins(struct job_submit *submit, struct meta_job_change ret_changes[JOB_SUBMIT_CHANGES_MAX])
{
    const struct job_round *round = submit->data;
    const struct plan *plan = round->state;
    struct lifecycle_progress progress = plan->progress;
    progress.job = submit->number;
    progress.day_ms = round->today_ms;
    progress.done = false;
    progress.began_ms = round->now_ms;
    lifecycle_progress_encode(&submit->values, &progress);
    ret_changes[0] = (struct meta_job_change){ META_ROW_SAVE, *plan->row, 0 };
    ret_changes[0].job.value = enc_slice(&submit->values);
    ret_changes[1] = (struct meta_job_change){ META_ROW_CLEAR, { .kind = META_JOB_HEAD, .id = plan->progress.job },
                                               plan->progress.job + 1 };
    return plan->progress.job != 0 ? 2 : 1;
}

static void submitted(struct job_submit *submit)
{
    job_round_row_next(submit->data); /* if not: in the next round, by the rules of then */
}

static void pass_submit(struct job_round *round)
{
    struct plan *plan = round->state;
    const struct meta_bucket *bucket = &plan->bucket.op.buckets.buckets[0];
    job_submit_end(&plan->submit);
    plan->submit = (struct job_submit){
        .head = { .kind = JOB_LIFECYCLE,
                  .versions = true,
                  .source = { plan->row->id, bucket->name, SLICE_EMPTY },
                  .number = plan->row->generation },
        .with = pass_begins,
        .done = submitted,
        .data = round,
    };
    job_round_submit(round, &plan->submit);
}

/* A paused pass stays due, and so it begins as soon as the account is resumed. */
static void pause_answered(struct meta_op *op)
{
    (op->status == ERRC_OK && op->identities.count == 0 ? pass_submit : job_round_row_next)(op->data);
}

static void bucket_answered(struct meta_op *op)
{
    struct job_round *round = op->data;
    struct plan *plan = round->state;
    if (op->status != ERRC_OK || op->buckets.count == 0) {
        job_round_row_next(round);
        return;
    }
    if (job_round_level(round) < LIFECYCLE_PAUSE_LEVEL) {
        pass_submit(round);
        return;
    }
    plan->pause_term = lifecycle_pause_term_of(op->buckets.buckets[0].owner);
    const struct meta_query query = lifecycle_pause_query(&plan->pause_term);
    job_call_query(round->caller, &plan->pause, &query, pause_answered, round);
}

/* A day that is yet to come was confirmed by mistake. */
static bool is_due(const struct job_round *round, const struct lifecycle_progress *progress)
{
    if (!progress->done) {
        return progress->job == 0;
    }
    return progress->day_ms < round->today_ms || progress->day_ms > round->today_ms + round->day_ms;
}

/* Counts that are damaged begin anew: what is gone is gone. */
static bool row_take(struct job_round *round, const struct meta_job *row)
{
    struct plan *plan = round->state;
    const struct meta_query query = { .type = META_QRY_BUCKET, .bucket_id = row->id };
    plan->row = row;
    arena_done(&plan->arena);
    arena_init(&plan->arena, ARENA_BYTES);
    enum errc rc = lifecycle_progress_decode(row->value, &plan->arena, &plan->progress);
    bool begins = (rc == ERRC_OK || rc == ERRC_CORRUPT) && is_due(round, &plan->progress);
    if (begins) {
        job_call_query(round->caller, &plan->bucket, &query, bucket_answered, round);
    }
    return begins;
}

static void plan_look(struct job_round *round)
{
    job_round_walk(round, META_JOB_LIFECYCLE, row_take);
}

static void plan_end(struct job_round *round)
{
    struct plan *plan = round->state;
    meta_call_end(&plan->bucket);
    meta_call_end(&plan->pause);
    job_submit_end(&plan->submit);
    arena_done(&plan->arena);
}

const struct job_plan lifecycle_plan = { sizeof(struct plan), plan_look, plan_end };
