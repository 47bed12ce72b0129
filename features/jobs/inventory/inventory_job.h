/*
 * inventory_job - one inventory of a bucket: each range writes data files, the closing the manifest that names them.
 *
 * A range is saved only behind a file, and the next file has the next number: who does the rows again writes the same key again. The job
 * remembers no list of files: the closing finds them in the destination, and compares them with each range's count and a sum of their MD5s.
 */
#ifndef FEATURES_JOBS_INVENTORY_INVENTORY_JOB_H
#define FEATURES_JOBS_INVENTORY_INVENTORY_JOB_H

#include "features/jobs/job_kind.h"

extern const struct job_kind inventory_job;

#endif
