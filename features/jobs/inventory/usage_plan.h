/* usage_plan - takes a sample of usage in the first round of each hour. */
#ifndef FEATURES_JOBS_INVENTORY_USAGE_PLAN_H
#define FEATURES_JOBS_INVENTORY_USAGE_PLAN_H

#include "features/jobs/job_planner.h"

extern const struct job_plan usage_plan;

#endif
