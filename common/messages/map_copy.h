/*
 * map_copy - one state of the whole cluster map in memory, shared by all readers in a process.
 *
 * A copy never changes and is reference counted. Its rows are sorted by id, and sweeps by group and position. The next copy shares the
 * tables that did not change. Thread: any.
 */
#ifndef COMMON_MESSAGES_MAP_COPY_H
#define COMMON_MESSAGES_MAP_COPY_H

#include "common/messages/map_change.h"

/* `base` (NULL: an empty map) with the encoded changes applied in order. Gives one reference. CORRUPT: they do not decode. */
MUST_CHECK enum errc map_copy_next(const struct map_copy *base, struct slice changes, uint64_t revision, struct map_copy **ret_copy);
/* Likewise from rows in any order. */
MUST_CHECK enum errc map_copy_of(const struct meta_cluster_reply *map, struct map_copy **ret_copy);
/* Both accept NULL. */
struct map_copy *map_copy_ref(struct map_copy *copy);
void map_copy_unref(struct map_copy *copy);

/* Its arrays are read only, and live as long as the copy. */
const struct meta_cluster_reply *map_copy_rows(const struct map_copy *copy);
struct map_stamp map_copy_stamp(const struct map_copy *copy);
/* Like the stamp's digest, without the sweeps. */
uint64_t map_copy_layout_digest(const struct map_copy *copy);

#endif
