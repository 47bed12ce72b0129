#include "features/jobs/inventory/usage_job.h"

#include "features/jobs/inventory/usage_series.h"
#include "features/jobs/schedule_run.h"

enum { TALLY_BYTES, TALLY_OBJECTS };

static void walk_open(struct job_run *run)
{
    schedule_run_begin(run, NULL);
}

static void walk_row(struct job_run *run, const struct job_row *row)
{
    *job_tally(run, TALLY_BYTES) += row->entry->row.size;
    *job_tally(run, TALLY_OBJECTS) += row->entry->latest && !row->entry->row.delete_marker;
}

static void point_put(struct job_act *act)
{
    struct job_run *run = act->run;
    struct enc series = ENC_INIT;
    struct meta_usage_point point = { .hour = (uint32_t)(run->head.rules_ms / USAGE_HOUR_MS) };
    usage_series_write(&series, USAGE_BY_PREFIX, ((struct schedule_run *)run->state)->schedule.name);
    point.series = enc_slice(&series);
    point.amount.bytes = *job_tally(run, TALLY_BYTES);
    point.amount.objects = *job_tally(run, TALLY_OBJECTS);
    job_act_propose(act, &(const struct meta_command){ .type = META_CMD_USAGE_PUT, .usage_put = { 1, &point } }, job_act_conclude);
    enc_free(&series);
}

static void walk_close(struct job_run *run)
{
    schedule_run_begin(run, point_put);
}

static void walk_end(struct job_run *run)
{
    enc_free(&((struct schedule_run *)run->state)->closed);
}

const struct job_kind usage_job = {
    .name = "usage", .state_bytes = sizeof(struct schedule_run), .open = walk_open, .row = walk_row, .close = walk_close, .end = walk_end,
};
