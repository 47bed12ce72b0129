/*
 * index_rows - the keys and values of the indexes that INDEX_FILL builds (docs/formats/metadata.md, "Tallies and bucket indexes").
 *
 * The row of INDEX_FILL holds a key of the map. The indexes reflect exactly the rows before that key, which only moves forward.
 */
#ifndef METADATA_MACHINE_INDEX_ROWS_H
#define METADATA_MACHINE_INDEX_ROWS_H

#include "common/base/kv.h"
#include "metadata/machine/key.h"

#define INDEX_FILL_END            0xff /* the only byte of the key once everything is indexed */
#define TALLY_KEY_BYTES           28
#define TALLY_PREFIX_BYTES        6
#define CLASS_BUCKET_PREFIX_BYTES 4

static inline bool index_fill_covers(const struct key *indexed_until, const struct key *row)
{
    return slice_compare(key_slice(row), key_slice(indexed_until)) < 0;
}

static inline bool index_fill_covers_table(const struct key *indexed_until, enum key_table table)
{
    return indexed_until->len > 0 && indexed_until->bytes[0] > table;
}

MUST_CHECK enum errc index_fill_decode(struct slice value, struct key *ret_indexed_until, struct error *e);
/* The key is empty below level 11. */
MUST_CHECK enum errc index_fill_get(struct kv *kv, bool cached_only, struct key *ret_indexed_until, struct error *e);

void tally_key_prefix(struct key *key, bool needs_repair, uint32_t group);
/* Builds the key of the extent's tally, and returns what the extent adds to it. */
struct meta_tally_amount tally_key(struct key *key, const struct extent *extent);
void tally_encode(struct enc *enc, const struct meta_tally_amount *amount);
MUST_CHECK enum errc tally_decode(struct slice key, struct slice value, struct meta_tally *ret, struct error *e);

void class_bucket_key(struct key *key, const struct meta_bucket *bucket);
void user_bucket_key(struct key *key, struct slice user, uint64_t bucket);

#endif
