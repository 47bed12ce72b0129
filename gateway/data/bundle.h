/*
 * bundle - the format of an object at a tier: extents in checksummed blocks, and an index that describes them (docs/formats/bundle.md).
 *
 *   | block crc | block crc | ... of the first extent | ... of the next | index | trailer |
 *
 * Pure. Thread: any.
 */
#ifndef GATEWAY_DATA_BUNDLE_H
#define GATEWAY_DATA_BUNDLE_H

#include "common/base/arena.h"
#include "common/messages/metadata_messages.h"

#define BUNDLE_BLOCK_BYTES     SEALED_UNIT_BYTES /* an extent's last block may be shorter */
#define BUNDLE_CRC_BYTES       4u
#define BUNDLE_TRAILER_BYTES   40u
#define BUNDLE_INDEX_BYTES_MAX (8u << 20)
#define TIER_MARKER_NAME       "cairn-probe" /* an object beside the bundles that is never removed */
#define BUNDLE_NAME_BYTES      (2 * ID_HEX_BYTES)

/* The key below the tier's prefix: CLUSTER/BUNDLE, both in hex. */
void bundle_name(struct cluster_id cluster, struct extent_id bundle, char ret_name[BUNDLE_NAME_BYTES]);

/* ---- blocks ---- */

/* What so many stored bytes from the start of a block take in a bundle. */
static inline uint64_t bundle_framed_bytes(uint64_t stored_bytes)
{
    return stored_bytes + (stored_bytes + BUNDLE_BLOCK_BYTES - 1) / BUNDLE_BLOCK_BYTES * BUNDLE_CRC_BYTES;
}

/* Verifies whole blocks of an extent and removes their checksums, in place. False: one is damaged, or belongs elsewhere. */
MUST_CHECK bool bundle_blocks_open(struct extent_id extent, uint32_t first_block, uint8_t *framed, uint64_t stored_bytes);

/* ---- writing:  init -> (extent_begin -> append, append, ... -> extent_end | extent_drop)... -> finish -> done ---- */

struct bundle_builder {
    uint64_t tier;
    struct extent_id id;
    struct enc bytes, index;
    struct extent extent; /* that is being added */
    uint64_t added_bytes; /* of it */
};

/* One reference of a version that moves. Nothing is borrowed after bundle_extent_begin(). */
struct bundle_source {
    struct slice key;
    const struct meta_object_reply *version; /* the answer that has `from`, to a query with want_body and skips_twins */
    const struct meta_data_extent *from;     /* as it was answered. NULL: the version is inline */
    uint64_t wall_ms;                        /* now */
};

void bundle_builder_init(struct bundle_builder *builder, uint64_t tier, struct extent_id id);
/* False: the index may not hold another entry. The caller limits the data. */
bool bundle_builder_has_room(const struct bundle_builder *builder);
/*
 * Returns the record of the new tiered extent, for VERSION_MOVE. Its stored_bytes must follow: those of `from`, or of
 * sealed_units_of(from) if that is sealed, or the inline bytes.
 */
struct extent bundle_extent_begin(struct bundle_builder *builder, struct extent_id id, const struct bundle_source *source);
void bundle_extent_append(struct bundle_builder *builder, struct slice bytes);
void bundle_extent_end(struct bundle_builder *builder);
struct slice bundle_builder_finish(struct bundle_builder *builder); /* the whole bundle, until bundle_builder_done() */
void bundle_builder_done(struct bundle_builder *builder);           /* a zeroed one is fine */

/* ---- reading the index ---- */

struct bundle_trailer {
    struct extent_id id;
    uint64_t index_offset;
    uint32_t index_bytes, index_crc;
};

struct bundle_entry {
    struct meta_data_extent reference; /* of the version to the tiered extent, whose tier is left zero */
    uint64_t moved_ms;
    uint64_t seq, public_seq; /* of the version, and in its id */
    uint16_t parts_count;
    struct slice part_md5, part_checksum;
    struct slice record; /* an encoded OBJECT_PUT without data */
};

/* `tail`: any number of the bundle's last bytes. CORRUPT, also if it is another bundle. FORMAT: a newer release wrote it. */
MUST_CHECK enum errc bundle_trailer_read(struct slice tail, struct extent_id id, uint64_t bundle_bytes, struct bundle_trailer *ret);
/* Verifies the whole index. CORRUPT. */
MUST_CHECK enum errc bundle_index_check(const struct bundle_trailer *trailer, struct slice index);
/* Borrows the index. False at its end, or with index->failed. */
bool bundle_entry_next(struct dec *index, const struct bundle_trailer *trailer, struct bundle_entry *ret);
/* Borrows the index, too. CORRUPT, LIMIT. */
MUST_CHECK enum errc bundle_entry_record(const struct bundle_entry *entry, struct arena *arena, struct meta_command *ret);

#endif
