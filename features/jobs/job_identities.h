/*
 * job_identities - looks up a job's author and the owners of its buckets.
 *
 * Reading identities blocks, so the server does it on a thread of its own (job_shop.directory).
 */
#ifndef FEATURES_JOBS_JOB_IDENTITIES_H
#define FEATURES_JOBS_JOB_IDENTITIES_H

#include "features/jobs/job_kind.h"
#include "gateway/access/author.h"

enum job_side { JOB_SOURCE, JOB_TARGET, JOB_SIDES };

struct job_identities {
    /* the question: borrowed; empty: not wanted */
    struct slice stored_author;
    struct slice owner_ids[JOB_SIDES];

    /* the answer */
    enum errc status;
    struct author author;
    struct principal *owners[JOB_SIDES]; /* NULL: the account is deleted */

    struct task asked, answered; /* the directory may use the first, and posts the second to the worker's executor */
    struct job_act *act;
};

/* Without an answer the act ends, and the range is tried again later. */
void job_identities_ask(struct job_act *act, struct job_identities *identities, job_step *next);
void job_identities_end(struct job_identities *identities); /* one that is all zero is fine */

#endif
