/*
 * job_rights - whether a job's author may do this to one version.
 *
 * cairn:JobWrite takes the place of an Allow, but every Deny and BlockPublicAcls hold as for the equivalent S3 request. The rights are read
 * again with each page. Root's jobs have no author and are not checked. Each function counts the row as DENIED if it returns false.
 * Thread: the worker's executor.
 */
#ifndef FEATURES_JOBS_JOB_RIGHTS_H
#define FEATURES_JOBS_JOB_RIGHTS_H

#include "features/jobs/job_effect.h"
#include "features/jobs/job_kind.h"

bool job_may_delete(struct job_run *run, const struct job_row *row, bool is_permanent);
bool job_may_tag(struct job_run *run, const struct job_row *row, struct slice tags);
bool job_may_reencrypt(struct job_run *run, const struct job_row *row, struct job_encryption encryption);
/* To `key` of the job's target, or of its source if it has none. */
bool job_may_copy(struct job_run *run, const struct job_row *row, struct slice key, struct job_encryption encryption);

#endif
