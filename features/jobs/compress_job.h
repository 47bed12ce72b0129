/*
 * compress_job - jobs that compress stored versions, or expand them again (docs/reference/storage-classes.md), and the local half
 * of a repack, which moves references out of extents that are mostly unused.
 *
 * Each reference is rewritten in its own class and medium, and nothing that a client sees changes. A version that is interrupted stays
 * readable, and a later run continues with the references that are left.
 */
#ifndef FEATURES_JOBS_COMPRESS_JOB_H
#define FEATURES_JOBS_COMPRESS_JOB_H

#include "features/jobs/job_kind.h"

extern const struct job_kind compress_job, expand_job;

/* Does to one version what the run's kind asks for: compress, expand or repack. */
void rewrite_version_begin(struct job_run *run, const struct job_row *row);

#endif
