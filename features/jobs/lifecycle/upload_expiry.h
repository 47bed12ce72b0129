/* upload_expiry - aborts the multipart uploads that have received no part for longer than their bucket allows (bucket_compat.h). */
#ifndef FEATURES_JOBS_LIFECYCLE_UPLOAD_EXPIRY_H
#define FEATURES_JOBS_LIFECYCLE_UPLOAD_EXPIRY_H

#include "features/jobs/job_planner.h"

extern const struct job_plan upload_expiry_plan;

#endif
