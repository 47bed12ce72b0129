/*
 * lifecycle_plan - begins a pass over each bucket whose lifecycle rules act: once a day, and in the round after they are put.
 *
 * A bucket without such rules has no row that is looked at. A pass takes the place of the one before in the list of jobs.
 */
#ifndef FEATURES_JOBS_LIFECYCLE_LIFECYCLE_PLAN_H
#define FEATURES_JOBS_LIFECYCLE_LIFECYCLE_PLAN_H

#include "features/jobs/job_planner.h"

extern const struct job_plan lifecycle_plan;

#endif
