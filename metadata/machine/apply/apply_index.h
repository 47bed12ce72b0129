/*
 * apply_index - keeps the indexes of index_rows.h current. Changes of rows that INDEX_FILL has not reached are ignored.
 */
#ifndef METADATA_MACHINE_APPLY_APPLY_INDEX_H
#define METADATA_MACHINE_APPLY_APPLY_INDEX_H

#include "metadata/machine/index_rows.h"
#include "metadata/machine/machine_state.h"

void apply_tally_count(struct apply *a, const struct extent *extent, bool is_added);
/* Writes what apply_tally_count() has collected. Once in a command. */
MUST_CHECK enum errc apply_tallies_flush(struct apply *a);

void apply_class_index(struct apply *a, const struct meta_bucket *bucket, bool is_added);
void apply_user_index(struct apply *a, struct slice user, uint64_t bucket, bool is_added); /* an empty user is ignored */

#endif
