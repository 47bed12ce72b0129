/*
 * schedule_run - a scheduled job works only while its row is as it was, and its closing says there how it has ended.
 *
 * Thread: the worker's executor.
 */
#ifndef FEATURES_JOBS_SCHEDULE_RUN_H
#define FEATURES_JOBS_SCHEDULE_RUN_H

#include "features/jobs/job_kind.h"
#include "features/jobs/job_schedule.h"

struct schedule_run { /* the first member of the kind's state */
    struct job_order order;
    struct job_schedule schedule;
    struct enc closed; /* the row as the job leaves it; the kind's `end` frees it */
    job_step *next;
};

/* In `open` or `close`: begins an act. `next`, which may be NULL, goes on with it unless the job has failed or was canceled. */
void schedule_run_begin(struct job_run *run, job_step *next);

#endif
