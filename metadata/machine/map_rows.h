/*
 * map_rows - reads the stored rows of the cluster map: disks, groups, sweeps and nodes.
 */
#ifndef METADATA_MACHINE_MAP_ROWS_H
#define METADATA_MACHINE_MAP_ROWS_H

#include "common/base/kv.h"
#include "common/messages/map_change.h"

/* Key and row are valid during the call. Returns whether to continue. */
typedef bool (*map_row_visitor)(void *data, struct slice key, const struct map_change *row);

/* Whether the key is in one of those tables. */
bool map_rows_have(struct slice key);
/* The row borrows `value`. */
MUST_CHECK enum errc map_rows_decode(struct slice key, struct slice value, struct map_change *ret_row, struct error *e);
/* Visits the rows in the order of their keys, beginning at `from`. */
MUST_CHECK enum errc map_rows_walk(struct kv *kv, struct slice from, map_row_visitor visit, void *data, struct error *e);

#endif
