/*
 * job_submit - a new job gets its number and its rows.
 *
 *   ASKED (its buckets: what comes after now, how much there is) -> ASKED (the next number) -> WRITTEN; again where another was faster
 *
 * Thread: the caller's executor.  Memory: the caller's, left alone until done; job_submit_end() then.
 */
#ifndef FEATURES_JOBS_JOB_SUBMIT_H
#define FEATURES_JOBS_JOB_SUBMIT_H

#include "features/jobs/job_record.h"
#include "features/service/job_call.h"

#define JOB_SUBMIT_CHANGES_MAX 4

struct job_submit {
    /* the caller's */
    const struct job_caller *caller;
    struct job_head head; /* one from_list is PREPARING, and has no ranges yet; any other RUNNING, unless it is given as PAUSED */
    /* May be NULL. Other rows that change together with it, once `number` is known: gives how many. Values may lie in `values`. */
    uint32_t (*with)(struct job_submit *submit, struct meta_job_change ret_changes[JOB_SUBMIT_CHANGES_MAX]);
    void (*done)(struct job_submit *submit);
    void *data;
    struct enc values;

    /* before done: job_call_ok(&call.op), or what stood against it */
    struct meta_call call;
    uint64_t number;
};

void job_submit_begin(struct job_submit *submit);
void job_submit_end(struct job_submit *submit);

#endif
