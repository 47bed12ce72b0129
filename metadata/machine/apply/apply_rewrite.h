/*
 * apply_rewrite - refuses new shards that are weaker than those they replace (common/cluster/rewrite_rule.h).
 *
 * It judges only from the records of groups, disks and nodes, and only from level 13 on. Each function may set the outcome WEAKER.
 */
#ifndef METADATA_MACHINE_APPLY_APPLY_REWRITE_H
#define METADATA_MACHINE_APPLY_APPLY_REWRITE_H

#include "metadata/machine/machine_state.h"

/* A version of a->bucket in this storage class leaves the extent `replaced` for a new one, which the command has already inserted. */
MUST_CHECK enum errc apply_rewrite_check(struct apply *a, struct extent_id replaced, struct extent_id written, struct slice storage_class);
/* A job's command, whose extents are inserted, is about to destroy this version of a->bucket in order to store its bytes anew. */
MUST_CHECK enum errc apply_rewrite_put_check(struct apply *a, const struct meta_object_put *cmd, const struct meta_row *replaced);
MUST_CHECK enum errc apply_rewrite_repair_check(struct apply *a, const struct extent *before, const struct extent *after);

#endif
