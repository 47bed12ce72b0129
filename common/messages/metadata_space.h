/* metadata_space - sums of the shards that versions, uploads and queues refer to; part of metadata_messages.h. */
#ifndef COMMON_MESSAGES_METADATA_SPACE_H
#define COMMON_MESSAGES_METADATA_SPACE_H

#include "common/base/extent.h"

#define META_SPACE_SUMS_MAX (4 * (CODE_K_MAX + 1) * (CODE_M_MAX + 1)) /* every possible meta_space_kind */
#define META_SPACE_SAMPLE_VERSIONS 20000 /* of a bucket; the standard error is then at most 0.7% of its size */

enum meta_space_holder {
    META_SPACE_CURRENT, /* this and the next two are counted for one bucket */
    META_SPACE_NONCURRENT,
    META_SPACE_UPLOADS,
    META_SPACE_RESTORED, /* local copies of archived data */
    META_SPACE_DELETED,
    META_SPACE_RETIRED,
    META_SPACE_HOLDER_COUNT,
};

struct meta_space_kind {
    uint8_t class_k, class_m;
    bool is_small;      /* a scheme with parity stores it as whole copies */
    bool has_own_class; /* its version names a storage class that has an erasure scheme */
};

/* An extent is divided equally among its references, so the sums of all holders count it once. */
struct meta_space_sum {
    struct meta_space_kind kind;
    uint64_t data_bytes, parity_bytes;
    uint64_t dead_bytes;    /* the part of data_bytes that deleted objects left in packed extents */
    uint64_t shared_bytes;  /* the part of data_bytes in extents that other versions use too */
    uint64_t foreign_bytes; /* the rest of the data of those extents */
    uint64_t compressed_bytes; /* the part of data_bytes in compressed extents */
    uint64_t saved_bytes;      /* how much more that part would take without compression */
};

/* What versions hold of extents without using it (rewrite_unused_share()). It is a part of the sums. */
struct meta_space_unused {
    uint64_t data_bytes, parity_bytes;
};

/*
 * META_QRY_SPACE reads a page of the holder `from`, from the cursor `ids` on. Extents of up to `range_first` bytes are small. If the bucket
 * has more than `range_length` versions, about that many are looked up, each with a chance in proportion to its size, and weighted to
 * stand for the rest. Pages do not show a single state. Voters of level 11 answer FORMAT.
 */
struct meta_space_reply {
    struct slice next; /* empty after the last page */
    uint32_t rows;
    bool is_sampled;
    bool has_unused; /* from level 13 on */
    struct meta_space_unused unused;
    uint32_t count;
    struct meta_space_sum *sums;
};

static inline bool meta_space_kind_equal(struct meta_space_kind a, struct meta_space_kind b)
{
    return a.class_k == b.class_k && a.class_m == b.class_m && a.is_small == b.is_small && a.has_own_class == b.has_own_class;
}

#endif
