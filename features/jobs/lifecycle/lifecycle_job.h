/*
 * lifecycle_job - one pass of a bucket's lifecycle rules: over its versions, then its unfinished uploads.
 *
 * Each row is looked at once, whatever the number of rules (s3_lifecycle_rules.h decides). What goes or moves is decided anew by the
 * metadata service. head.number: the generation of the rules; the tally: enum lifecycle_count for each rule.
 */
#ifndef FEATURES_JOBS_LIFECYCLE_LIFECYCLE_JOB_H
#define FEATURES_JOBS_LIFECYCLE_LIFECYCLE_JOB_H

#include "features/jobs/job_kind.h"

extern const struct job_kind lifecycle_job;

#endif
