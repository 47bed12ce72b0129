/*
 * Tiers: which changes of their definition are allowed, and which versions are in them.
 */
#include "metadata/machine/apply/apply_tier.h"

#include "common/messages/metadata_targets.h"

#define STAYS_LOCAL_BELOW_BYTES 1024 /* a smaller version gets a tier's class wherever its bytes are */

/* Before level 11 the setting could hold anything, so bytes that are no list must not stop a voter. */
static void classes_decode(struct slice setting, struct storage_classes *ret)
{
    if (storage_classes_decode(setting, ret) != ERRC_OK) {
        *ret = (struct storage_classes){ .count = 0 };
    }
}

enum errc apply_classes_get(struct apply *a, struct storage_classes *ret)
{
    struct slice setting;
    const enum errc rc = apply_setting_get(a, STORAGE_CLASSES_SETTING, &setting);
    classes_decode(setting, ret);
    return rc;
}

/* ---- definitions ---- */

static enum errc unused_check(struct apply *a, const struct storage_class *class)
{
    struct key key;
    key_table_u64(&key, TABLE_TIER_TOTAL, class->tier.id);
    enum errc rc = apply_get(a, &key, machine_record(a->m));
    if (rc == ERRC_NOT_FOUND) {
        tier_usage_key(&key, 0, slice_str(class->name));
        rc = apply_get(a, &key, machine_record(a->m));
    }
    if (rc == ERRC_OK) {
        return apply_refuse(a, META_PRECONDITION);
    }
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

static bool tiers_share_place(const struct storage_classes *list)
{
    for (unsigned i = 0; i < list->count; i++) {
        for (unsigned j = 0; j < i && storage_class_is_remote(&list->classes[i]); j++) {
            if (storage_tier_same_place(&list->classes[i].tier, &list->classes[j].tier)) {
                return true;
            }
        }
    }
    return false;
}

static bool tier_stays(const struct storage_class *class, const struct storage_classes *list)
{
    const struct storage_class *next = storage_classes_find(list, slice_str(class->name));
    return next != NULL && next->tier.id == class->tier.id && storage_tier_same_place(&next->tier, &class->tier);
}

static enum errc classes_check(struct apply *a, struct slice setting)
{
    struct storage_classes before, after;
    classes_decode(setting, &after);
    if (tiers_share_place(&after)) {
        return apply_refuse(a, META_INVALID);
    }
    enum errc rc = apply_classes_get(a, &before);
    for (unsigned i = 0; rc == ERRC_OK && i < before.count; i++) {
        if (storage_class_is_remote(&before.classes[i]) && !tier_stays(&before.classes[i], &after)) {
            rc = unused_check(a, &before.classes[i]);
        }
    }
    return rc;
}

static enum errc remotes_check(struct apply *a, struct slice setting)
{
    struct storage_classes list;
    struct target_list before, after;
    enum errc rc = apply_classes_get(a, &list);
    if (rc != ERRC_OK || !storage_classes_have_tier(&list)) {
        return rc;
    }
    if (target_list_decode(setting, &a->m->arena, &after) != ERRC_OK) {
        return apply_refuse(a, META_INVALID);
    }
    rc = apply_targets_get(a, REMOTES_SETTING, machine_scratch(a->m), &before);
    for (unsigned i = 0; rc == ERRC_OK && i < list.count; i++) {
        const struct slice remote = slice_str(list.classes[i].tier.remote);
        if (target_list_find(&before, remote) != NULL && target_list_find(&after, remote) == NULL) {
            return apply_refuse(a, META_PRECONDITION);
        }
    }
    return rc;
}

enum errc apply_tier_setting_check(struct apply *a, const struct meta_setting_put *cmd)
{
    if (slice_equal_str(cmd->name, STORAGE_CLASSES_SETTING)) {
        return classes_check(a, cmd->value);
    }
    return slice_equal_str(cmd->name, REMOTES_SETTING) ? remotes_check(a, cmd->value) : ERRC_OK;
}

/* ---- versions ---- */

enum errc apply_tiered_get(struct apply *a, struct extent_id id, struct extent *ret)
{
    struct key key;
    struct enc *value = machine_record(a->m);
    memset(ret, 0, sizeof(*ret));
    key_table_raw(&key, TABLE_TIERED, id.bytes, ID_BYTES);
    enum errc rc = apply_get(a, &key, value);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    rc = record_extent_decode(enc_slice(value), ret);
    return rc == ERRC_OK ? ERRC_OK : record_error(a->e, rc, "a tiered extent");
}

static enum errc usage_count(struct apply *a, uint64_t bucket, const struct meta_row *row, bool add)
{
    struct key key;
    struct slice value;
    struct meta_tier_usage usage = { .bucket_id = bucket };
    tier_usage_key(&key, bucket, row->storage_class);
    enum errc rc = staged_get(a, &key, &value);
    if (rc == ERRC_OK) {
        rc = tier_usage_decode(value, &usage, a->e);
    }
    if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
        return rc;
    }
    struct enc *record = machine_record(a->m);
    usage.storage_class = row->storage_class;
    tier_usage_count(&usage, row, add);
    tier_usage_encode(record, &usage);
    staged_put(a, &key, usage.versions > 0 ? record : NULL);
    return ERRC_OK;
}

enum errc apply_tier_count(struct apply *a, const struct meta_row *row, bool add)
{
    if (!row->is_tiered) {
        return ERRC_OK;
    }
    const enum errc rc = usage_count(a, 0, row, add);
    return rc == ERRC_OK ? usage_count(a, a->bucket->bucket.id, row, add) : rc;
}

enum errc apply_tier_leave(struct apply *a, struct slice object_key, const struct meta_row *row)
{
    const enum errc rc = apply_tier_count(a, row, false);
    return rc == ERRC_OK && tier_row_has_restore(row) ? apply_restore_end(a, object_key, row) : rc;
}

struct place_check {
    const struct meta_version_move *cmd;
    bool may_stay_local;
    uint32_t ref_count;
};

static enum errc ref_place_check(struct apply *a, const struct extent_ref *ref, uint64_t offset, void *data)
{
    struct place_check *check = data;
    struct extent extent;
    const enum errc rc = apply_tiered_get(a, ref->extent, &extent);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (check->cmd->extent_count > 0 && offset == check->cmd->offset) {
        extent = check->cmd->extents[0];
    }
    if (extent_is_tiered(&extent) ? extent.remote.tier != check->cmd->tier : !check->may_stay_local) {
        apply_outcome(a, META_STALE);
    }
    return apply_ok(a) && ++check->ref_count < META_COPY_REFS_MAX ? ERRC_OK : APPLY_WALK_STOP;
}

/* Two jobs may move one version to different classes. Reads follow the references, so a check of the first 1 TiB is enough. */
static enum errc place_check(struct apply *a, const struct meta_version_move *cmd, const struct meta_row *row)
{
    struct place_check check = { .cmd = cmd, .may_stay_local = cmd->tier == 0 || row->size < STAYS_LOCAL_BELOW_BYTES };
    return apply_refs_walk(a, &(struct refs_walk){ .key = cmd->key, .seq = row->seq, .visit = ref_place_check, .data = &check });
}

static enum errc class_change(struct apply *a, const struct meta_version_move *cmd, bool is_archived, struct meta_row *row)
{
    if (row->is_archived && is_archived && slice_equal(row->storage_class, cmd->storage_class)) {
        return ERRC_OK; /* a repeated move keeps the restore */
    }
    const enum errc rc = apply_tier_leave(a, cmd->key, row);
    row->storage_class = cmd->storage_class;
    row->is_tiered = cmd->tier != 0;
    row->is_archived = is_archived;
    row->is_restoring = false;
    row->restored_until_ms = 0;
    return rc == ERRC_OK ? apply_tier_count(a, row, true) : rc;
}

enum errc apply_tier_enter(struct apply *a, const struct meta_version_move *cmd, struct meta_row *row)
{
    struct storage_classes list;
    enum errc rc = apply_classes_get(a, &list);
    if (rc == ERRC_OK && !cmd->adopted && storage_classes_have_tier(&list)) {
        rc = place_check(a, cmd, row);
    }
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    const struct storage_class *class = storage_classes_find_tier(&list, cmd->tier);
    if (cmd->tier != 0 && (class == NULL || !slice_equal_str(cmd->storage_class, class->name))) {
        return apply_refuse(a, META_STALE);
    }
    return class_change(a, cmd, class != NULL && class->tier.is_archival, row);
}
