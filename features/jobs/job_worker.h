/*
 * job_worker - takes ranges of jobs that nobody has, or whose worker has fallen silent, and works them off (README.md).
 *
 * It looks once a second, and at once when it has finished something. It has at most two ranges of different jobs, and two more that
 * move data between classes.
 * Thread: its executor (serial).  Memory: a page of rows for each range, and what its acts read and write.
 */
#ifndef FEATURES_JOBS_JOB_WORKER_H
#define FEATURES_JOBS_JOB_WORKER_H

#include "features/jobs/job_kind.h"

struct job_worker;

struct job_worker_config {
    struct data_store *store;
    struct executor *executor;
    const struct block_cipher *cipher; /* of version ids; used on the executor only */
    const char *name;                  /* for people; borrowed */
    bool alone;                        /* there is no other worker: ranges are not split */
    struct account_source accounts;    /* whose rights count for the keys of what the store writes; zero: no key of a KMS is used */
    struct job_directory directory;    /* needed by batch jobs that have an author or use a KMS key */
    struct job_guests guests;
};

struct job_worker *job_worker_start(const struct job_worker_config *config);
void job_worker_kick(struct job_worker *worker);
/* Begins to give its ranges back, and takes no more. Rows that fail from now on are left to the next worker. */
void job_worker_retire(struct job_worker *worker);
/* Retires it. Freed before done. */
void job_worker_stop(struct job_worker *worker, void (*done)(void *data), void *data);
const struct job_metrics *job_worker_metrics(const struct job_worker *worker); /* any thread */

#endif
