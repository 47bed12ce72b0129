/*
 * sealing_copy - an act that makes a sealed version out of a plain one, whose bytes it reads and writes once: what CopyObject would do.
 *
 *   ASKED (the target) -> a key is MADE -> ASKED (the source) -> WRITTEN -> ASKED (the target again) -> COMMITTED
 *
 * No version is sealed where it is: packs, class moves and copies by reference count on bytes that never change.
 * Thread: the worker's executor.
 */
#ifndef FEATURES_JOBS_SEALING_COPY_H
#define FEATURES_JOBS_SEALING_COPY_H

#include "features/jobs/class_move.h"
#include "features/jobs/job_key.h"

#define SEALING_COPY_BYTES_MAX (UINT64_C(5) << 30) /* the copy has no parts, and S3 has no larger object without */

/* Of the bucket that is written to; lives as long as the run. */
struct sealing_target {
    struct job_wrapping wrapping;
    struct class_codes codes;
};

/*
 * The copy is `key` (copied) of the job's target. Without a target it takes the place of its source, if that is current; else that is
 * counted as PLAIN, as is a source that stays below its copy.
 */
void sealing_copy_begin(struct job_run *run, const struct job_row *row, const struct sealing_target *target, struct slice key);

#endif
