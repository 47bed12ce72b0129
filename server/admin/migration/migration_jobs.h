/*
 * migration_jobs - starts, pauses and cancels the jobs of one migration. All return the HTTP status. Thread: an admin command's.
 */
#ifndef SERVER_ADMIN_MIGRATION_MIGRATION_JOBS_H
#define SERVER_ADMIN_MIGRATION_MIGRATION_JOBS_H

#include "server/admin/migration/migration_view.h"

struct migration_job_order {
    enum job_kind_number kind;
    bool is_paused, prunes, compares_bytes, frees, accepts_weaker;
    struct job_place report;
};

/* The job, which may be NULL, has not ended and already does what is ordered. */
bool migration_job_serves(const struct admin_job_view *job, const struct migration_job_order *order);
/* Starts the job in place of the bucket's others, and records it. A comparison leaves a paused copy alone. */
unsigned migration_jobs_begin(struct migration_view *view, const struct migration_job_order *order, struct error *e);
/* Pauses or resumes the job that has not ended, if there is one. */
unsigned migration_jobs_pause(struct migration_view *view, bool pauses, struct error *e);
unsigned migration_jobs_cancel(const struct migration_view *view, struct error *e);
/* Stores that the last comparison no longer counts, and cancels it. A doubt about the contents remains. */
unsigned migration_jobs_verification_forget(struct migration_view *view, struct error *e);

static inline bool migration_job_is_open(const struct admin_job_view *job)
{
    return job != NULL && job->job.head.state < JOB_DONE;
}

#endif
