#include "jobs/lifecycle_plan.h"

#include "jobs/lifecycle_progress.h"

#define PAGE_ROWS 100
#define ARENA_BYTES (1u << 20)

struct plan {
    struct job_call page, bucket;
    uint32_t at;
    const struct meta_job *row;
    struct arena arena;
    struct lifecycle_progress progress;
    struct job_submit submit;
};

static void row_next(struct job_round *round);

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
    row_next(submit->data); /* if not: in the next round, by the rules of then */
}

static void bucket_answered(struct meta_op *op)
{
    struct job_round *round = op->data;
    struct plan *plan = round->state;
    if (op->status != ERRC_OK || op->buckets.count == 0) {
        row_next(round);
        return;
    }
    job_submit_end(&plan->submit);
    plan->submit = (struct job_submit){
        .head = { .kind = JOB_LIFECYCLE, .versions = true, .source = { plan->row->id, op->buckets.buckets[0].name, SLICE_EMPTY },
                  .number = plan->row->generation },
        .with = pass_begins, .done = submitted, .data = round,
    };
    job_round_submit(round, &plan->submit);
}

/* A day that is yet to come was confirmed by mistake. */
static bool is_due(const struct job_round *round, const struct lifecycle_progress *progress)
{
    if (!progress->done) {
        return progress->job == 0;
    }
    return progress->day_ms < round->today_ms || progress->day_ms > round->today_ms + round->day_ms;
}

static void page_answered(struct meta_op *op)
{
    struct job_round *round = op->data;
    ((struct plan *)round->state)->at = 0;
    if (op->status == ERRC_OK) {
        row_next(round);
    } else {
        job_round_next(round);
    }
}

static void page_ask(struct job_round *round, uint64_t after)
{
    const struct meta_query query = { .type = META_QRY_JOBS, .from = META_JOB_LIFECYCLE, .bucket_id = after, .limit = PAGE_ROWS };
    job_call_query(round->caller, &((struct plan *)round->state)->page, &query, page_answered, round);
}

/* Counts that are damaged begin anew: what is gone is gone. */
static void row_next(struct job_round *round)
{
    struct plan *plan = round->state;
    const struct meta_jobs_reply *page = &plan->page.op.jobs;
    while (plan->at < page->count && job_round_goes_on(round)) {
        plan->row = &page->jobs[plan->at++];
        arena_done(&plan->arena);
        arena_init(&plan->arena, ARENA_BYTES);
        enum errc rc = lifecycle_progress_decode(plan->row->value, &plan->arena, &plan->progress);
        if ((rc == ERRC_OK || rc == ERRC_CORRUPT) && is_due(round, &plan->progress)) {
            const struct meta_query query = { .type = META_QRY_BUCKET, .bucket_id = plan->row->id };
            job_call_query(round->caller, &plan->bucket, &query, bucket_answered, round);
            return;
        }
    }
    if (page->truncated && page->count > 0 && job_round_goes_on(round)) {
        page_ask(round, page->jobs[page->count - 1].id);
    } else {
        job_round_next(round);
    }
}

static void plan_look(struct job_round *round)
{
    page_ask(round, 0);
}

static void plan_end(struct job_round *round)
{
    struct plan *plan = round->state;
    job_call_end(&plan->page);
    job_call_end(&plan->bucket);
    job_submit_end(&plan->submit);
    arena_done(&plan->arena);
}

const struct job_plan lifecycle_plan = { sizeof(struct plan), plan_look, plan_end };
