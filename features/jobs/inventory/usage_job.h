/* usage_job - counts what a tracked prefix holds, as a bucket's counters do, and makes that a point of its series. */
#ifndef FEATURES_JOBS_INVENTORY_USAGE_JOB_H
#define FEATURES_JOBS_INVENTORY_USAGE_JOB_H

#include "features/jobs/job_kind.h"

extern const struct job_kind usage_job;

#endif
