/*
 * restore_expiry - ends the restores of archived versions once the lifecycle clock has reached their expiry.
 */
#ifndef FEATURES_JOBS_LIFECYCLE_RESTORE_EXPIRY_H
#define FEATURES_JOBS_LIFECYCLE_RESTORE_EXPIRY_H

#include "features/jobs/job_planner.h"

extern const struct job_plan restore_expiry_plan;

#endif
