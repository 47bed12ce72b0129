/*
 * copy_job - jobs that make versions out of others, by reference (META_CMD_VERSION_COPY). In head.target a key has target.prefix in the
 * place of source.prefix.
 *
 *   copy             each version to the target, as a new one
 *   rename           each current version to the target, in the same bucket; the source is deleted with it
 *   clone            of each key the version that was current when the job began, or at the time head.number, to the target
 *   undo             of each key that version becomes current again; a key that had none is deleted
 *   restore-version  a version that is named becomes current again; of a deleted key the newest one
 */
#ifndef FEATURES_JOBS_COPY_JOB_H
#define FEATURES_JOBS_COPY_JOB_H

#include "features/jobs/job_kind.h"

extern const struct job_kind copy_job, rename_job, clone_job, undo_job, restore_job;

#endif
