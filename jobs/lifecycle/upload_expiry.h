/* upload_expiry - aborts the multipart uploads that have received no part for longer than their bucket allows (bucket_compat.h). */
#ifndef JOBS_LIFECYCLE_UPLOAD_EXPIRY_H
#define JOBS_LIFECYCLE_UPLOAD_EXPIRY_H

#include "jobs/job_planner.h"

extern const struct job_plan upload_expiry_plan;

#endif
