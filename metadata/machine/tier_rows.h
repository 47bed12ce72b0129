/*
 * tier_rows - the keys and records of tiering (docs/formats/tiering.md), shared by commands, queries and the audit.
 */
#ifndef METADATA_MACHINE_TIER_ROWS_H
#define METADATA_MACHINE_TIER_ROWS_H

#include "metadata/machine/key.h"
#include "metadata/machine/record.h"

#define TIER_UPKEEP_SETTING "upkeep" /* written by server/cluster/upkeep_setting.c */
#define TIER_HOLD_KEY_BYTES (1 + 8 + ID_BYTES)

struct twin_record {
    struct extent_id local; /* the record owns one reference to it */
    uint64_t holds;         /* rows of TWIN_HOLD */
};

#define TIER_RECORDS(X)                                                                                                                    \
    X(bundle, meta_bundle)                                                                                                                 \
    X(backup, meta_backup) X(total, meta_tier_total) X(usage, meta_tier_usage) X(restore, meta_restore) X(twin, twin_record)
#define X(name, type)                                                                                                                      \
    void tier_##name##_encode(struct enc *enc, const struct type *in);                                                                     \
    MUST_CHECK enum errc tier_##name##_decode(struct slice value, struct type *ret, struct error *e);
TIER_RECORDS(X)
#undef X

void tier_usage_key(struct key *key, uint64_t bucket, struct slice storage_class);
void tier_restore_key(struct key *key, uint64_t until_ms, uint64_t bucket, struct slice object_key, uint64_t seq);
void tier_hold_key(struct key *key, uint64_t restore, struct extent_id tiered);

/* These add or subtract modulo 2^64. */
void tier_total_count(struct meta_tier_total *total, const struct meta_bundle *bundle, bool add);
void tier_usage_count(struct meta_tier_usage *usage, const struct meta_row *row, bool add);

static inline bool tier_row_has_restore(const struct meta_row *row)
{
    return row->is_restoring || row->restored_until_ms != 0;
}
bool tier_awaits_salvage(struct slice upkeep_setting);

#endif
