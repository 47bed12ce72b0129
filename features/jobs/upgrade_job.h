/*
 * upgrade_job - brings the stored data of a bucket into the bucket's erasure scheme (features/jobs/README.md, "Upgrades of the scheme").
 *
 * The job only marks extents and waits. Repair encodes each again under its id, so whatever shares it keeps doing so.
 */
#ifndef FEATURES_JOBS_UPGRADE_JOB_H
#define FEATURES_JOBS_UPGRADE_JOB_H

#include "common/cluster/durability.h"
#include "features/jobs/job_kind.h"

extern const struct job_kind upgrade_job;

/* Whether data in the scheme `from` is converted. It never loses parity. */
static inline bool upgrade_changes(struct scheme from, struct scheme to)
{
    return from.m < to.m || (from.m == to.m && to.m > 0 && from.k != to.k);
}

#endif
