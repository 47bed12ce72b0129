/*
 * repack_plan - while space is short, starts a repack for each bucket whose versions keep extents that they hardly use.
 *
 * It reads the same pages as `cairn space`, a bounded number in each round, and rests for an hour or more after the last bucket.
 */
#ifndef FEATURES_JOBS_REPACK_PLAN_H
#define FEATURES_JOBS_REPACK_PLAN_H

#include "features/jobs/job_planner.h"

extern const struct job_plan repack_plan;

#endif
