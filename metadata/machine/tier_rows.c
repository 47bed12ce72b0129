#include "metadata/machine/tier_rows.h"

#include "metadata/machine/machine_state.h"

#define UPKEEP_AWAITS_SALVAGE 2u

static void twin_record_encode(struct enc *enc, const struct twin_record *in)
{
    enc_raw(enc, in->local.bytes, ID_BYTES);
    enc_uint(enc, in->holds);
}

static void twin_record_decode(struct dec *dec, struct twin_record *ret)
{
    dec_copy(dec, ret->local.bytes, ID_BYTES);
    ret->holds = dec_uint(dec);
}

static enum errc decode_end(enum errc rc, const struct dec *dec, const char *what, struct error *e)
{
    if (rc != ERRC_OK) {
        return record_error(e, rc, what);
    }
    return dec_done(dec) ? ERRC_OK : record_error(e, ERRC_CORRUPT, what);
}

#define X(name, type)                                                                                                                      \
    void tier_##name##_encode(struct enc *enc, const struct type *in)                                                                      \
    {                                                                                                                                      \
        enc_reset(enc);                                                                                                                    \
        enc_u8(enc, RECORD_VERSION);                                                                                                       \
        type##_encode(enc, in);                                                                                                            \
    }                                                                                                                                      \
    enum errc tier_##name##_decode(struct slice value, struct type *ret, struct error *e)                                                  \
    {                                                                                                                                      \
        struct dec dec;                                                                                                                    \
        const enum errc rc = record_walk(value, &dec);                                                                                     \
        type##_decode(&dec, ret);                                                                                                          \
        return decode_end(rc, &dec, "tiering (" #name ")", e);                                                                             \
    }
TIER_RECORDS(X)
#undef X

void tier_usage_key(struct key *key, uint64_t bucket, struct slice storage_class)
{
    key_table_u64(key, TABLE_TIER_USAGE, bucket);
    key_raw(key, storage_class.data, storage_class.len);
}

void tier_restore_key(struct key *key, uint64_t until_ms, uint64_t bucket, struct slice object_key, uint64_t seq)
{
    key_table_u64(key, TABLE_RESTORE, until_ms);
    key_u64(key, bucket);
    key_escaped(key, object_key);
    key_end_mark(key);
    key_u64(key, ~seq);
}

void tier_hold_key(struct key *key, uint64_t restore, struct extent_id tiered)
{
    key_table_u64(key, TABLE_TWIN_HOLD, restore);
    key_raw(key, tiered.bytes, ID_BYTES);
}

void tier_total_count(struct meta_tier_total *total, const struct meta_bundle *bundle, bool add)
{
    const uint64_t sign = add ? 1 : UINT64_MAX;
    total->bundles += sign;
    total->bytes += sign * bundle->bytes;
    total->live_extents += sign * bundle->live_extents;
    total->live_bytes += sign * bundle->live_bytes;
    if (bundle->state == META_BUNDLE_OPEN) {
        total->open_bundles += sign;
    } else if (bundle->state != META_BUNDLE_LIVE) {
        total->dead_bundles += sign;
        total->dead_bytes += sign * bundle->bytes;
    }
}

void tier_usage_count(struct meta_tier_usage *usage, const struct meta_row *row, bool add)
{
    const uint64_t sign = add ? 1 : UINT64_MAX;
    usage->versions += sign;
    usage->bytes += sign * row->size;
    if (row->is_restoring) {
        usage->restoring += sign;
        usage->restoring_bytes += sign * row->size;
    } else if (row->restored_until_ms != 0) {
        usage->restored += sign;
        usage->restored_bytes += sign * row->size;
    }
}

bool tier_awaits_salvage(struct slice upkeep_setting)
{
    return upkeep_setting.len >= 2 && (upkeep_setting.data[1] & UPKEEP_AWAITS_SALVAGE) != 0;
}
