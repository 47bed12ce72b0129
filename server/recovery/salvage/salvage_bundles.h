/*
 * salvage_bundles - what the bundles that are newer than the metadata say about their versions.
 *
 *   1 each such bundle gets a row that awaits the salvage, and which the collector leaves alone
 *   2 each version is recovered in its turn among the objects from local shards (salvage_tiered.c)
 *   3 a bundle is closed once none of its pieces is left to recover, so that a later run does not undo deletes
 */
#ifndef SERVER_RECOVERY_SALVAGE_SALVAGE_BUNDLES_H
#define SERVER_RECOVERY_SALVAGE_SALVAGE_BUNDLES_H

#include "common/base/storage_class.h"
#include "gateway/data/bundle.h"
#include "server/recovery/salvage/salvage_parts.h"

struct salvage_bundle {
    struct salvage_bundle *next;
    const struct storage_class *class;
    struct bundle_trailer trailer;
    struct enc index;
    bool is_absent; /* its row is all that there is */
    bool is_kept;   /* something in it was not recovered */
};

/* One entry of an index. */
struct salvage_piece {
    struct salvage_bundle *bundle;
    size_t entry_offset;
    uint64_t bucket, seq, nonce, mtime_ms;
    struct slice key;
    uint64_t object_offset, moved_ms;
};

struct salvage_bundles {
    struct storage_classes classes;
    struct salvage_bundle *first;
    uint64_t index_bytes;
    bool has_more;                /* than one run can hold */
    struct salvage_piece *pieces; /* by version and offset, and then the newest first */
    size_t piece_count, piece_capacity;
};

/* Step 1. Sets walk->bundles, and adds the versions to walk->objects. */
MUST_CHECK enum errc salvage_bundles_find(struct salvage_walk *walk);
/* Step 3, and the same for the bundles that it keeps. */
MUST_CHECK enum errc salvage_bundles_settle(struct salvage_walk *walk);
MUST_CHECK enum errc salvage_bundles_discard(struct salvage_walk *walk);
void salvage_bundles_free(struct salvage_bundles *bundles); /* NULL is fine */
struct bundle_entry salvage_piece_entry(const struct salvage_piece *piece);

#endif
