/* part_blocks - the stored bytes of one part on MinIO's drives: every block's hash is checked, and parity replaces what is bad. Blocks. */
#ifndef FEATURES_MIGRATION_DISKS_PART_BLOCKS_H
#define FEATURES_MIGRATION_DISKS_PART_BLOCKS_H

#include "features/migration/disks/disk_key.h"

struct part_blocks {
    const struct drive_view *view;
    const struct disk_key *key;
    const struct agreed_version *agreed;
    struct xl_part part;
    struct shard_file {
        bool was_tried;
        int fd; /* -1: it cannot be read */
        uint64_t offset;
    } files[XL_SET_DRIVES_MAX]; /* by holder */
    struct enc shards;          /* the block, and behind it parity that stands in */
    uint64_t block_start;
    size_t block_len; /* 0: none is loaded */
};

/* Borrows all of them. */
void part_blocks_begin(struct part_blocks *blocks, const struct drive_view *view, const struct disk_key *key,
                       const struct agreed_version *agreed, struct xl_part part);
/* From `offset` to the end of its block, valid until the next call. CORRUPT: the part ends before, or too few shards are intact. */
MUST_CHECK enum errc part_blocks_read(struct part_blocks *blocks, uint64_t offset, struct slice *ret_bytes, struct error *e);
void part_blocks_end(struct part_blocks *blocks); /* a zeroed one is fine */

#endif
