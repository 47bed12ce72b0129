/*
 * job_key - steps of an act that open, make or wrap anew the key of a sealed version.
 *
 * A bucket's default KMS key is a tenant's choice, so it is used with the rights of the bucket's owner. For other keys no policy is asked,
 * but a key that is disabled or gone serves a job no more than anybody. Where a step fails the
 * act ends by itself, as NO_KEY, UNAVAILABLE or DAMAGED; an act of no row takes its job with it, or is tried again where a service is away.
 * Thread: the worker's executor.  Memory: keys are wiped with the act.
 */
#ifndef FEATURES_JOBS_JOB_KEY_H
#define FEATURES_JOBS_JOB_KEY_H

#include "features/jobs/job_kind.h"
#include "gateway/keys/key_task.h"

/* How the keys of a run's versions are to be wrapped. Its texts live as long as the run. */
struct job_wrapping {
    struct key_choice choice;  /* but for `key`. Mode NONE: nothing is asked for */
    struct slice cluster_blob; /* names the cluster key in force, where the mode that was tried has one */
    struct slice key_arn;      /* of the KMS key that was tried */
    bool has_versions;         /* the bucket */
};
/* In a kind's `open`: as this bucket wants it. `next` may change that, and ends the act, or has job_wrapping_try() end it. */
void job_wrapping_load(struct job_run *run, uint64_t bucket_id, struct job_wrapping *ret, job_step *next);
/* Between the two: from now on, the bucket's owner must be allowed to use the KMS key that versions are put under. */
void job_key_user_load(struct job_act *act, job_step *next);
/* Makes a key so, and throws it away: the job fails before its first row. Where it may stay plain and has to, the mode becomes NONE. */
void job_wrapping_try(struct job_act *act, struct key_choice choice);

/* After job_bytes_ask(act, 0): the answer becomes what it would be of a plain version, and job_bytes_read() opens. SSE-C ends the act. */
void job_key_unpack(struct job_act *act, job_step *next);
/* A new one; `next` has job_key_task(). */
void job_key_make(struct job_act *act, const struct key_choice *choice, job_step *next);
const struct key_task *job_key_task(const struct job_act *act);
/* This version, of the choice's key, gets a wrap by the choice in the place of `wrap`, which is not SSE-C's. All is borrowed until `next`,
 * which has the command's result. */
void job_key_rewrap(struct job_act *act, uint64_t bucket_id, const struct meta_row *version, const struct key_wrap *wrap,
                    const struct key_choice *choice, job_step *next);

/* What a task that has failed makes of its act. */
void job_key_refuse(struct job_act *act, enum key_status status, const char *message);

#endif
