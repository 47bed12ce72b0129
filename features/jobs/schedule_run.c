#include "features/jobs/schedule_run.h"

/* Last of all: a manifest that cannot be written makes the job fail, too. */
static void closing_ended(struct job_act *act, enum job_result result)
{
    struct job_run *run = act->run;
    struct schedule_run *own = run->state;
    (void)result;
    job_schedule_end(&own->schedule, &run->head);
    job_schedule_encode(&own->closed, &own->schedule);
    run->closing = (struct meta_job_change){ META_ROW_SAVE, run->rules, 0 };
    run->closing.job.value = enc_slice(&own->closed);
}

static void row_answered(struct job_act *act)
{
    struct job_run *run = act->run;
    struct schedule_run *own = run->state;
    const struct meta_job *row = job_row_found(&act->call.op, own->order.row_id);
    if (row == NULL || row->generation != run->head.number ||
        job_schedule_decode(arena_copy(&run->arena, row->value), &own->schedule) != ERRC_OK) {
        job_fail(run, run->head.kind == JOB_USAGE ? "the prefix is not tracked any more" : "its configuration was changed or deleted");
        job_act_end(act, ROW_ERROR);
        return;
    }
    run->rules = (struct meta_job){ META_JOB_SCHEDULE, row->id, row->generation, SLICE_EMPTY };
    act->ended = run->index == 0 ? closing_ended : NULL;
    if (own->next != NULL && (run->index > 0 || run->head.state == JOB_DONE)) {
        own->next(act);
    } else {
        job_act_end(act, ROW_DONE);
    }
}

void schedule_run_begin(struct job_run *run, job_step *next)
{
    struct schedule_run *own = run->state;
    if (!job_order_decode(run->head.text, &own->order)) {
        job_fail(run, "its record cannot be read");
        return;
    }
    const struct meta_query query = job_row_query(META_JOB_SCHEDULE, own->order.row_id);
    own->next = next;
    job_act_query(job_act_begin(run, NULL, 0, 0), &query, row_answered);
}
