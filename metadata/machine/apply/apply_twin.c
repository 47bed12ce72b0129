/*
 * Twins: local copies of tiered extents, which live as long as some restore holds them.
 */
#include "metadata/machine/apply/apply_tier.h"

static enum errc twin_get(struct apply *a, struct extent_id tiered, struct twin_record *ret)
{
    struct key key;
    struct slice value;
    key_table_raw(&key, TABLE_TWIN, tiered.bytes, ID_BYTES);
    const enum errc rc = staged_get(a, &key, &value);
    return rc == ERRC_OK ? tier_twin_decode(value, ret, a->e) : rc;
}

static void twin_put(struct apply *a, struct extent_id tiered, const struct twin_record *twin)
{
    struct key key;
    struct enc *record = machine_record(a->m);
    key_table_raw(&key, TABLE_TWIN, tiered.bytes, ID_BYTES);
    tier_twin_encode(record, twin);
    staged_put(a, &key, twin->holds > 0 ? record : NULL);
}

static enum errc hold_take(struct apply *a, uint64_t restore, struct extent_id tiered, struct twin_record *twin)
{
    struct key key;
    struct slice value;
    tier_hold_key(&key, restore, tiered);
    const enum errc rc = staged_get(a, &key, &value);
    if (rc != ERRC_NOT_FOUND) {
        return rc;
    }
    struct enc *record = machine_record(a->m);
    record_bytes_encode(record, SLICE_EMPTY);
    staged_put(a, &key, record);
    twin->holds++;
    twin_put(a, tiered, twin);
    return ERRC_OK;
}

enum errc apply_twin_hold(struct apply *a, uint64_t restore, struct extent_id tiered)
{
    struct twin_record twin;
    const enum errc rc = twin_get(a, tiered, &twin);
    return rc == ERRC_OK ? hold_take(a, restore, tiered, &twin) : rc;
}

static bool can_stand_in(const struct extent *local, const struct extent *tiered)
{
    return local->logical_bytes == tiered->logical_bytes && local->stored_bytes == tiered->stored_bytes && local->packed == 0 &&
           memcmp(&local->transform, &tiered->transform, sizeof(local->transform)) == 0;
}

static enum errc local_insert(struct apply *a, const struct meta_version_restore *cmd)
{
    struct extent tiered;
    const enum errc rc = apply_tiered_get(a, cmd->tiered, &tiered);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (!extent_is_tiered(&tiered)) {
        return apply_refuse(a, META_STALE);
    }
    if (cmd->extent_count != 1 || !can_stand_in(&cmd->extents[0], &tiered)) {
        return apply_refuse(a, META_INVALID);
    }
    const struct extent_ref ref = { .extent = cmd->extents[0].id, .length = tiered.logical_bytes };
    const struct extent_use use = { .session = cmd->session,
                                    .map_revision = cmd->map_revision,
                                    .extent_count = 1,
                                    .extents = cmd->extents,
                                    .ref_count = 1,
                                    .refs = &ref,
                                    .size = ref.length };
    return extent_use(a, &use);
}

enum errc apply_twin_add(struct apply *a, uint64_t restore, const struct meta_version_restore *cmd)
{
    struct twin_record twin;
    enum errc rc = twin_get(a, cmd->tiered, &twin);
    if (rc != ERRC_NOT_FOUND) {
        return rc == ERRC_OK ? apply_refuse(a, META_EXISTS) : rc;
    }
    rc = local_insert(a, cmd);
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    return hold_take(a, restore, cmd->tiered, &(struct twin_record){ .local = cmd->extents[0].id });
}

struct release {
    struct extent_id reached;
    uint32_t count;
};

static enum errc hold_release(struct apply *a, struct slice key, struct slice value, void *data)
{
    struct release *release = data;
    struct twin_record twin;
    (void)value;
    if (release->count == EXPAND_REFS_MAX) {
        return APPLY_WALK_STOP;
    }
    if (key.len != TIER_HOLD_KEY_BYTES) {
        return record_error(a->e, ERRC_CORRUPT, "a hold: its key");
    }
    release->count++;
    memcpy(release->reached.bytes, key.data + key.len - ID_BYTES, ID_BYTES);
    const enum errc rc = twin_get(a, release->reached, &twin);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? record_error(a->e, ERRC_CORRUPT, "a hold: no twin") : rc;
    }
    a->m->kv->vt->batch_delete(a->m->batch, key);
    twin.holds--;
    twin_put(a, release->reached, &twin);
    return twin.holds == 0 ? extent_release(a, twin.local, DROP_DELETED) : ERRC_OK;
}

enum errc apply_twins_release(struct apply *a, struct gc_record *item, uint32_t *ret_count)
{
    struct key first;
    struct release release = { .count = 0 };
    memcpy(release.reached.bytes, item->id, ID_BYTES);
    tier_hold_key(&first, item->bucket, release.reached);
    const enum errc rc = apply_walk(a, &first, TIER_HOLD_KEY_BYTES - ID_BYTES, hold_release, &release);
    memcpy(item->id, release.reached.bytes, ID_BYTES);
    *ret_count = release.count;
    return rc;
}

static enum errc row_drop(struct apply *a, struct slice key, struct slice value, void *data)
{
    struct twin_record twin;
    (void)data;
    a->m->kv->vt->batch_delete(a->m->batch, key);
    if (key.data[0] != TABLE_TWIN) {
        return ERRC_OK;
    }
    const enum errc rc = tier_twin_decode(value, &twin, a->e);
    return rc == ERRC_OK ? extent_release(a, twin.local, DROP_DELETED) : rc;
}

/* The lost history may have freed any twin's shards. Without twins, restored versions are read from their tier. */
enum errc apply_twins_rebuilt(struct apply *a)
{
    const enum errc rc = apply_table_walk(a, TABLE_TWIN, row_drop, NULL);
    return rc == ERRC_OK ? apply_table_walk(a, TABLE_TWIN_HOLD, row_drop, NULL) : rc;
}
