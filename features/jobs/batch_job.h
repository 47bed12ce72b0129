/*
 * batch_job - jobs that change versions where they are. What was written after the job began is left alone.
 *
 *   delete        as a DELETE does: the current version, or with head.versions or a version's id that version for good
 *   tag           head.text: the tags that take the place of a version's, as meta_pairs
 *   change-class  head.text: the name of the class
 *   repack        tiered versions leave bundles that are mostly dead, and keep their class
 */
#ifndef FEATURES_JOBS_BATCH_JOB_H
#define FEATURES_JOBS_BATCH_JOB_H

#include "features/jobs/job_kind.h"

extern const struct job_kind delete_job, tag_job, change_class_job, repack_job;

/* It came after the job began. Counts an object that did as changed. */
bool batch_row_is_new(struct job_run *run, const struct job_row *row);
/* It is neither that nor a delete marker. Counts a key of a list that is deleted as missing. */
bool batch_row_is_object(struct job_run *run, const struct job_row *row);
/* Ends the current version as a DELETE without a version would, if it still is this row. */
void batch_current_delete(struct job_run *run, const struct job_row *row);

#endif
