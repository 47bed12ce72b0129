/*
 * The counters and indexes of tiering against the rows that they summarize.
 *
 * There may be more bundles and restores than fit in memory. So one side of each comparison adds its amounts to a sum, each multiplied by
 * a hash of the row that it belongs to, and the other side subtracts them. A sum that is not 0 tells which table is wrong.
 */
#include "common/base/bytes.h"
#include "metadata/machine/audit_parts.h"
#include "metadata/machine/tier_rows.h"

static uint64_t mix(uint64_t hash, uint64_t value)
{
    hash = (hash ^ value) * UINT64_C(0x9e3779b97f4a7c15);
    return hash ^ hash >> 29;
}

static uint64_t weigh(uint64_t number, struct slice name, const uint64_t *amounts, size_t count)
{
    uint64_t hash = mix(UINT64_MAX, number), sum = 0;
    for (size_t i = 0; i < name.len; i++) {
        hash = mix(hash, name.data[i]);
    }
    for (size_t i = 0; i < count; i++) {
        sum += (mix(hash, i) | 1) * amounts[i];
    }
    return sum;
}
#define WEIGH(number, name, ...)                                                                                                           \
    weigh((number), (name), (const uint64_t[]){ __VA_ARGS__ }, sizeof((const uint64_t[]){ __VA_ARGS__ }) / sizeof(uint64_t))

static uint64_t usage_weight(uint64_t bucket, const struct meta_tier_usage *u)
{
    return WEIGH(bucket, u->storage_class, u->versions, u->bytes, u->restoring, u->restoring_bytes, u->restored, u->restored_bytes);
}

static uint64_t total_weight(const struct meta_tier_total *t)
{
    return WEIGH(t->tier, SLICE_EMPTY, t->bundles, t->bytes, t->live_extents, t->live_bytes, t->open_bundles, t->dead_bundles,
                 t->dead_bytes);
}

void audit_tiered_row(struct audit *a, uint64_t bucket, const struct meta_row *row)
{
    struct meta_tier_usage usage = { .storage_class = row->storage_class };
    if (row->is_tiered) {
        tier_usage_count(&usage, row, true);
        a->tier_sums[AUDIT_TIER_USAGE] += usage_weight(0, &usage) + usage_weight(bucket, &usage);
    }
    if (tier_row_has_restore(row)) {
        a->tier_sums[AUDIT_RESTORES] += WEIGH(mix(row->nonce, bucket), row->storage_class, row->seq, row->restored_until_ms);
    }
}

static enum errc usage_take(struct audit *a, struct slice value)
{
    struct meta_tier_usage usage;
    const enum errc rc = tier_usage_decode(value, &usage, a->e);
    a->tier_sums[AUDIT_TIER_USAGE] -= usage_weight(usage.bucket_id, &usage);
    return rc;
}

static enum errc restore_take(struct audit *a, struct slice value)
{
    struct meta_restore restore;
    const enum errc rc = tier_restore_decode(value, &restore, a->e);
    a->tier_sums[AUDIT_RESTORES] -= WEIGH(mix(restore.nonce, restore.bucket_id), restore.storage_class, restore.seq, restore.until_ms);
    return rc;
}

static enum errc tiered_take(struct audit *a, struct slice value)
{
    struct extent extent;
    if (record_extent_decode(value, &extent) != ERRC_OK || !extent_is_tiered(&extent)) {
        return record_error(a->e, ERRC_CORRUPT, "a tiered extent");
    }
    a->tier_sums[AUDIT_BUNDLES] += WEIGH(extent.remote.tier, slice_of(extent.remote.bundle.bytes, ID_BYTES), 1, extent.stored_bytes);
    return ERRC_OK;
}

static enum errc bundle_take(struct audit *a, struct slice id, struct slice value)
{
    struct meta_bundle bundle;
    const enum errc rc = tier_bundle_decode(value, &bundle, a->e);
    struct meta_tier_total total = { .tier = bundle.tier };
    tier_total_count(&total, &bundle, true);
    a->tier_sums[AUDIT_TIER_TOTALS] += total_weight(&total);
    a->tier_sums[AUDIT_BUNDLES] -= WEIGH(bundle.tier, id, bundle.live_extents, bundle.live_bytes);
    a->tier_sums[AUDIT_IDLE_BUNDLES] += WEIGH(0, id, bundle.state != META_BUNDLE_LIVE);
    if (rc == ERRC_OK && bundle.state != META_BUNDLE_OPEN && (bundle.state == META_BUNDLE_LIVE) != (bundle.live_extents > 0)) {
        char text[ID_HEX_BYTES];
        id_hex(bundle.id.bytes, text);
        audit_found(a, "reference_wrong", "bundle %s: its state does not match its %llu extents", text,
                    (unsigned long long)bundle.live_extents);
    }
    return rc;
}

static enum errc total_take(struct audit *a, struct slice value)
{
    struct meta_tier_total total;
    const enum errc rc = tier_total_decode(value, &total, a->e);
    a->tier_sums[AUDIT_TIER_TOTALS] -= total_weight(&total);
    return rc;
}

static enum errc twin_take(struct audit *a, struct slice id, struct slice value)
{
    struct twin_record twin;
    const enum errc rc = tier_twin_decode(value, &twin, a->e);
    a->tier_sums[AUDIT_TWINS] -= WEIGH(0, id, twin.holds);
    return rc;
}

static enum errc on_row(struct audit *a, struct slice key, struct slice value, void *data)
{
    const struct slice id = slice_skip(key, key.len > ID_BYTES ? key.len - ID_BYTES : 0);
    struct meta_backup backup;
    (void)data;
    switch (key.data[0]) {
    case TABLE_TIERED:
        return tiered_take(a, value);
    case TABLE_BUNDLE:
        return bundle_take(a, id, value);
    case TABLE_BUNDLE_IDLE:
        a->tier_sums[AUDIT_IDLE_BUNDLES] -= WEIGH(0, id, 1);
        return ERRC_OK;
    case TABLE_TIER_TOTAL:
        return total_take(a, value);
    case TABLE_TIER_USAGE:
        return usage_take(a, value);
    case TABLE_BACKUP:
        return tier_backup_decode(value, &backup, a->e);
    case TABLE_RESTORE:
        return restore_take(a, value);
    case TABLE_TWIN:
        return twin_take(a, id, value);
    default:
        a->tier_sums[AUDIT_TWINS] += WEIGH(0, id, 1);
        return ERRC_OK;
    }
}

enum errc audit_tiers(struct audit *a)
{
    static const struct {
        const char *kind, *text;
    } findings[AUDIT_TIER_SUM_COUNT] = {
        [AUDIT_BUNDLES] = { "reference_wrong", "the extents that bundles count do not match the tiered extents" },
        [AUDIT_IDLE_BUNDLES] = { "index_wrong", "the index of open and dead bundles does not match the bundles" },
        [AUDIT_TIER_TOTALS] = { "counter_wrong", "the totals of the tiers do not match their bundles" },
        [AUDIT_TIER_USAGE] = { "counter_wrong", "the usage of the tiers does not match the tiered versions" },
        [AUDIT_RESTORES] = { "index_wrong", "the list of restores does not match the archived versions" },
        [AUDIT_TWINS] = { "reference_wrong", "the restores that local copies count do not match those that hold them" },
    };
    enum errc rc = ERRC_OK;
    for (enum key_table table = TABLE_TIERED; rc == ERRC_OK && table <= TABLE_TWIN_HOLD; table++) {
        rc = audit_walk(a, table, on_row, NULL);
    }
    for (unsigned i = 0; rc == ERRC_OK && i < AUDIT_TIER_SUM_COUNT; i++) {
        if (a->tier_sums[i] != 0) {
            audit_found(a, findings[i].kind, "%s", findings[i].text);
        }
    }
    return rc;
}
