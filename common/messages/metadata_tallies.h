/*
 * metadata_tallies - counters of the extents that occupy the same positions of a group; part of metadata_messages.h. From level 11 on.
 *
 * Such extents lose the same number of shards whichever disks are offline, so their sums answer what a walk over them would.
 */
#ifndef COMMON_MESSAGES_METADATA_TALLIES_H
#define COMMON_MESSAGES_METADATA_TALLIES_H

#include "common/base/extent.h"

#define META_INDEX_LEVEL         11U
#define META_INDEX_FILL_ROWS_MAX 2048U
#define META_TALLIES_MAX         16384U /* in one reply */

struct meta_tally_amount {
    uint64_t extents, stripes;
    uint64_t shard_bytes; /* of one shard of each extent */
};

struct meta_tally {
    uint32_t group;
    uint64_t present, missing; /* positions in the group, as bits */
    uint8_t matrix, k, m, class_k, class_m;
    bool is_stopgap;
    struct meta_tally_amount amount;
};

/*
 * META_QRY_TALLIES covers the groups `from` to `marker_seq`. It returns all tallies of the groups in `ids` (ascending, u32 each), and of
 * the other groups those that need repair. A page ends between two groups, once it has `limit` tallies, and shows a single state.
 */
struct meta_tallies_reply {
    bool is_counted; /* false while older extents are being counted, or if a group has too many tallies: walk the extents instead */
    uint64_t next_group;
    uint32_t count;
    struct meta_tally *tallies;
};

/* Adds up to `limit` rows from before level 11 to the indexes of that level. Result `detail`: 1 while rows are left. */
struct meta_index_fill {
    uint32_t limit;
};

/* As `from` of META_QRY_BUCKETS: one bucket for each code and medium is enough. A voter without that index returns all. */
#define META_BUCKETS_BY_CLASS 1U

struct meta_tally meta_tally_of(const struct extent *extent);
/* An extent with the tally's code and positions, and without a size. Its id is the highest, so no sweep has passed it. */
struct extent meta_tally_sample(const struct meta_tally *tally);

#endif
