#include "features/jobs/job_prune.h"

#define HOUR_MS UINT64_C(3600000)
#define KEPT_MS (30 * 24 * HOUR_MS)
#define PREPARED_MS (24 * HOUR_MS)

struct prune {
    uint64_t hour;      /* of the last look */
    struct meta_call page, step;
    struct job_rows job;
    struct enc value;
};

static void ended_ask(struct job_round *round, uint64_t after);

static void ended_next(struct job_round *round)
{
    const struct meta_jobs_reply *page = &((struct prune *)round->state)->page.op.jobs;
    if (page->truncated && page->count > 0 && job_round_goes_on(round)) {
        ended_ask(round, page->jobs[page->count - 1].id);
    } else {
        job_round_next(round);
    }
}

static void forgotten(struct meta_op *op)
{
    ended_next(op->data); /* what is left goes in another hour */
}

static void ended_answered(struct meta_op *op)
{
    struct job_round *round = op->data;
    struct prune *prune = round->state;
    struct meta_job_change changes[META_JOB_CHANGES_MAX];
    uint32_t count = 0;
    if (op->status != ERRC_OK) {
        job_round_next(round);
        return;
    }
    for (uint32_t i = 0; i < op->jobs.count && count < META_JOB_CHANGES_MAX; i++) {
        const struct meta_job *row = &op->jobs.jobs[i];
        if (job_head_decode(row->value, &prune->job.head) == ERRC_OK && prune->job.head.ended_ms + KEPT_MS < round->now_ms) {
            changes[count++] = (struct meta_job_change){ META_ROW_REMOVE, { row->kind, row->id, row->generation, SLICE_EMPTY }, 0 };
        }
    }
    if (count > 0) {
        job_call_step(round->caller, &prune->step, changes, count, NULL, forgotten, round);
    } else {
        ended_next(round);
    }
}

static void ended_ask(struct job_round *round, uint64_t after)
{
    const struct meta_query query = { .type = META_QRY_JOBS, .from = META_JOB_HEAD, .bucket_id = after, .limit = META_JOB_CHANGES_MAX };
    job_call_query(round->caller, &((struct prune *)round->state)->page, &query, ended_answered, round);
}

static void given_up(struct meta_op *op)
{
    ended_ask(op->data, 0);
}

/* One in an hour: there are few. */
static void living_answered(struct meta_op *op)
{
    struct job_round *round = op->data;
    struct prune *prune = round->state;
    struct job_head *head = &prune->job.head;
    for (uint32_t at = 0; op->status == ERRC_OK && job_rows_next(&op->jobs, &at, &prune->job);) {
        if (prune->job.status == ERRC_OK && head->state == JOB_PREPARING && head->created_ms + PREPARED_MS < round->now_ms) {
            struct meta_job_change change = { META_ROW_PUT, prune->job.rows[0], 0 };
            head->state = JOB_FAILED;
            head->why = slice_str("its list of keys never came whole");
            job_head_encode(&prune->value, head);
            change.job.value = enc_slice(&prune->value);
            job_call_step(round->caller, &prune->step, &change, 1, NULL, given_up, round);
            return;
        }
    }
    ended_ask(round, 0);
}

static void prune_look(struct job_round *round)
{
    struct prune *prune = round->state;
    const struct meta_query query = job_rows_query(0, 0);
    if (prune->hour == round->now_ms / HOUR_MS) {
        job_round_next(round);
        return;
    }
    prune->hour = round->now_ms / HOUR_MS;
    job_call_query(round->caller, &prune->page, &query, living_answered, round);
}

static void prune_end(struct job_round *round)
{
    struct prune *prune = round->state;
    meta_call_end(&prune->page);
    meta_call_end(&prune->step);
    enc_free(&prune->value);
}

const struct job_plan job_prune_plan = { sizeof(struct prune), prune_look, prune_end };
