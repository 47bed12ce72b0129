/*
 * schedule_plan - begins the inventories, and the walks of tracked prefixes, that are due.
 *
 * A bucket without either has no row that is looked at. A job takes the place of the one before it in the list of jobs.
 */
#ifndef FEATURES_JOBS_SCHEDULE_PLAN_H
#define FEATURES_JOBS_SCHEDULE_PLAN_H

#include "features/jobs/job_planner.h"

extern const struct job_plan schedule_plan;

#endif
