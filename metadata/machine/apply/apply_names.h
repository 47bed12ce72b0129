/*
 * apply_names - remembers who owned the names of deleted buckets, to set meta_bucket.has_had_one_owner (docs/formats/metadata.md).
 *
 * A name without a record is new only while the history is complete. Once a deletion may have gone unrecorded, it never is again.
 */
#ifndef METADATA_MACHINE_APPLY_APPLY_NAMES_H
#define METADATA_MACHINE_APPLY_APPLY_NAMES_H

#include "metadata/machine/machine_state.h"

#define NAMES_RECORDED_MAX 100000 /* no account is charged for these records */

/* Part of the command that raises the cluster to LEVEL_NAMES. */
MUST_CHECK enum errc apply_names_upgrade(struct apply *a);
MUST_CHECK enum errc apply_names_bucket_begin(struct apply *a, struct meta_bucket *bucket);
MUST_CHECK enum errc apply_names_bucket_end(struct apply *a, const struct meta_bucket *bucket);
void apply_names_history_lost(struct apply *a);

#endif
