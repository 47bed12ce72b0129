/*
 * job_tier - the step of an act that copies one reference of its version into a bundle at a tier.
 *
 * A large reference gets its own bundle. Small ones share a bundle, which leaves when it is full or the page has no more of them.
 * If the step fails, the act ends by itself. A remote that fails ends a batch job; a scheduled job skips it for the rest of its run.
 *
 * Thread: the worker's executor.  Memory: whole bundles. The run's window limits them to about 160 MiB, and one shared bundle per tier.
 */
#ifndef FEATURES_JOBS_JOB_TIER_H
#define FEATURES_JOBS_JOB_TIER_H

#include "common/base/storage_class.h"
#include "features/jobs/job_kind.h"

#define TIER_INLINE_BYTES_MIN 1024u /* a smaller inline version takes less room than the record of an extent would */

/* When the act begins: takes room in the window for the bundles that it will hold in memory. */
void job_tier_expect(struct job_act *act);
/* Whether this reference of the act's version travels in a shared bundle. */
bool job_tier_shares_bundle(const struct job_act *act, const struct meta_data_extent *from);
/*
 * After job_bytes_ask(). `from` is a reference of the answer, or NULL for its inline bytes; `class` lives as long as the run.
 * `next` runs once the copy is verified, and proposes job_tier_extent(). The bundle stays open until that command is answered.
 */
void job_tier_send(struct job_act *act, const struct storage_class *class, const struct meta_data_extent *from, job_step *next);
const struct extent *job_tier_extent(const struct job_act *act);

#endif
