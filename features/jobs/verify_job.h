/*
 * verify_job - reads every byte of each version, as a GET would, and compares it with the size, the ETag where that is an MD5, and the
 * checksum where that is of the whole object. What does not agree is DAMAGED.
 */
#ifndef FEATURES_JOBS_VERIFY_JOB_H
#define FEATURES_JOBS_VERIFY_JOB_H

#include "features/jobs/job_kind.h"

extern const struct job_kind verify_job;

#endif
