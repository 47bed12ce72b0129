/* usage_job - counts what a tracked prefix holds, as a bucket's counters do, and makes that a point of its series. */
#ifndef JOBS_INVENTORY_USAGE_JOB_H
#define JOBS_INVENTORY_USAGE_JOB_H

#include "jobs/job_kind.h"

extern const struct job_kind usage_job;

#endif
