/*
 * migration_job - the jobs that copy and verify one migrating bucket (README.md).
 */
#ifndef FEATURES_MIGRATION_COPY_MIGRATION_JOB_H
#define FEATURES_MIGRATION_COPY_MIGRATION_JOB_H

#include "features/jobs/job_kind.h"

#define MIGRATION_VERIFY_BYTES 1u /* in head.number: the contents are compared too */
#define MIGRATION_PRUNE        2u /* likewise: copies whose original was deleted at the source are removed */
#define MIGRATION_FREE         4u /* likewise: the originals on MinIO's drives are deleted once they are safe here */
#define MIGRATION_FREE_WEAKER  8u /* likewise: even if the copy has less parity, or there is no sum to prove it by */

extern const struct job_kind migration_job, migration_verify_job;

/* The job has gone through the whole bucket, and no version has failed or differs. */
static inline bool migration_job_is_clean(const struct job_head *head)
{
    for (unsigned result = 0; result < ROW_RESULT_COUNT; result++) {
        if (job_result_fails(result) && head->counts.results[result] > 0) {
            return false;
        }
    }
    return head->state == JOB_DONE && head->ended_ms != 0;
}

#endif
