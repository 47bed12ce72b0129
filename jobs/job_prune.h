/*
 * job_prune - once an hour: jobs that ended 30 days ago are forgotten, and one whose list has not come whole within a day fails.
 */
#ifndef JOBS_JOB_PRUNE_H
#define JOBS_JOB_PRUNE_H

#include "jobs/job_planner.h"

extern const struct job_plan job_prune_plan;

#endif
