/*
 * restore_expiry - ends the restores of archived versions once the lifecycle clock has reached their expiry.
 */
#ifndef JOBS_LIFECYCLE_RESTORE_EXPIRY_H
#define JOBS_LIFECYCLE_RESTORE_EXPIRY_H

#include "jobs/job_planner.h"

extern const struct job_plan restore_expiry_plan;

#endif
