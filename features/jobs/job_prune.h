/*
 * job_prune - once an hour: jobs that ended 30 days ago are forgotten, and one whose list has not come whole within a day fails.
 */
#ifndef FEATURES_JOBS_JOB_PRUNE_H
#define FEATURES_JOBS_JOB_PRUNE_H

#include "features/jobs/job_planner.h"

extern const struct job_plan job_prune_plan;

#endif
