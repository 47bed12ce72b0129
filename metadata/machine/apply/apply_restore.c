/*
 * Restores of archived versions. A version's row says whether it has a row in RESTORE, and under which expiry.
 */
#include "metadata/machine/apply/apply_tier.h"

struct restore_change {
    const struct meta_version_restore *cmd;
    struct stack stack;
    struct meta_row row;
    struct meta_restore restore; /* if the row has one */
    uint32_t ref_count;          /* that COMPLETE has passed */
};

static void restore_key(struct key *key, const struct meta_restore *restore)
{
    tier_restore_key(key, restore->until_ms, restore->bucket_id, restore->key, restore->seq);
}

static enum errc restore_get(struct apply *a, struct slice object_key, const struct meta_row *row, struct meta_restore *ret)
{
    struct key key;
    struct enc *value = machine_scratch(a->m);
    tier_restore_key(&key, row->restored_until_ms, a->bucket->bucket.id, object_key, row->seq);
    const enum errc rc = apply_get(a, &key, value);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? record_error(a->e, ERRC_CORRUPT, "a version: no restore") : rc;
    }
    return tier_restore_decode(enc_slice(value), ret, a->e);
}

static void restore_put(struct apply *a, const struct meta_restore *restore)
{
    struct key key;
    struct enc *record = machine_record(a->m);
    restore_key(&key, restore);
    tier_restore_encode(record, restore);
    apply_put(a, &key, record);
}

static void restore_delete(struct apply *a, const struct meta_restore *restore)
{
    struct key key;
    restore_key(&key, restore);
    apply_delete(a, &key);
}

static void restore_end(struct apply *a, const struct meta_restore *restore)
{
    restore_delete(a, restore);
    gc_add(a, &(struct gc_record){ .kind = GC_HOLDS, .bucket = restore->id });
}

enum errc apply_restore_end(struct apply *a, struct slice object_key, const struct meta_row *row)
{
    struct meta_restore restore = { .id = 0 };
    const enum errc rc = restore_get(a, object_key, row, &restore);
    if (rc == ERRC_OK) {
        restore_end(a, &restore);
    }
    return rc;
}

static enum errc row_change(struct apply *a, struct restore_change *c, bool is_restoring, uint64_t until_ms)
{
    const enum errc rc = apply_tier_count(a, &c->row, false);
    c->row.is_restoring = is_restoring;
    c->row.restored_until_ms = until_ms;
    stack_row_put(a, &c->stack, &c->row);
    return rc == ERRC_OK ? apply_tier_count(a, &c->row, true) : rc;
}

static enum errc expiry_set(struct apply *a, struct restore_change *c)
{
    if (c->cmd->until_ms == 0) {
        return apply_refuse(a, META_INVALID);
    }
    restore_delete(a, &c->restore);
    c->restore.until_ms = c->cmd->until_ms;
    restore_put(a, &c->restore);
    return row_change(a, c, false, c->cmd->until_ms);
}

static enum errc speed_raise(struct apply *a, struct restore_change *c)
{
    if (c->cmd->speed <= c->restore.speed) {
        return apply_refuse(a, META_EXISTS);
    }
    c->restore.speed = c->cmd->speed;
    restore_put(a, &c->restore);
    return ERRC_OK;
}

static enum errc restore_request(struct apply *a, struct restore_change *c)
{
    if (c->row.is_restoring) {
        return speed_raise(a, c);
    }
    apply_journal_version(a, META_CHANGE_RESTORE_POST, c->cmd->key, &c->row);
    if (c->row.restored_until_ms != 0) {
        a->result.detail = 1;
        c->restore.days = c->cmd->days;
        return expiry_set(a, c);
    }
    c->restore = (struct meta_restore){ .id = a->m->counters.next_gc++,
                                        .bucket_id = c->cmd->bucket_id,
                                        .key = c->cmd->key,
                                        .seq = c->row.seq,
                                        .nonce = c->row.nonce,
                                        .size = c->row.size,
                                        .storage_class = c->row.storage_class,
                                        .days = c->cmd->days,
                                        .speed = c->cmd->speed,
                                        .requested_ms = a->leader_ms };
    restore_put(a, &c->restore);
    return row_change(a, c, true, 0);
}

static enum errc ref_hold(struct apply *a, const struct extent_ref *ref, uint64_t offset, void *data)
{
    struct restore_change *c = data;
    struct extent extent;
    c->restore.offset = offset;
    if (c->ref_count++ == EXPAND_REFS_MAX) {
        a->result.detail = META_RESTORE_MORE;
        return APPLY_WALK_STOP;
    }
    enum errc rc = apply_tiered_get(a, ref->extent, &extent);
    if (rc == ERRC_OK && extent_is_tiered(&extent)) {
        rc = apply_twin_hold(a, c->restore.id, ref->extent);
    }
    if (rc == ERRC_NOT_FOUND) {
        a->result.detail = META_RESTORE_NEEDS_TWIN;
        return APPLY_WALK_STOP;
    }
    return rc;
}

static enum errc restore_complete(struct apply *a, struct restore_change *c)
{
    const struct refs_walk walk = { .key = c->cmd->key, .seq = c->row.seq, .from = c->restore.offset, .visit = ref_hold, .data = c };
    enum errc rc = apply_refs_walk(a, &walk);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (a->result.detail != META_RESTORE_DONE) {
        a->result.value = c->restore.offset;
        restore_put(a, &c->restore);
        return ERRC_OK;
    }
    a->result.value = c->restore.offset = c->row.size;
    rc = expiry_set(a, c);
    apply_journal_version(a, META_CHANGE_RESTORED, c->cmd->key, &c->row);
    return rc;
}

static bool step_is_expected(const struct meta_version_restore *cmd, const struct meta_row *row)
{
    if (cmd->step == META_RESTORE_EXPIRE) {
        return row->restored_until_ms != 0 && row->restored_until_ms <= cmd->until_ms;
    }
    return cmd->step == META_RESTORE_REQUEST ? row->is_archived : row->is_restoring;
}

static enum errc step_run(struct apply *a, struct restore_change *c)
{
    switch ((enum meta_restore_step)c->cmd->step) {
    case META_RESTORE_REQUEST:
        return restore_request(a, c);
    case META_RESTORE_TWIN:
        return apply_twin_add(a, c->restore.id, c->cmd);
    case META_RESTORE_COMPLETE:
        return restore_complete(a, c);
    case META_RESTORE_EXPIRE:
        apply_journal_version(a, META_CHANGE_RESTORE_EXPIRED, c->cmd->key, &c->row);
        break;
    case META_RESTORE_CANCEL:
        break;
    }
    restore_end(a, &c->restore);
    return row_change(a, c, false, 0);
}

enum errc apply_version_restore(struct apply *a, const struct meta_version_restore *cmd)
{
    const struct meta_version_ref ref = { .seq = cmd->seq, .nonce = cmd->nonce };
    struct restore_change c = { .cmd = cmd };
    enum errc rc = apply_version_load(a, cmd->bucket_id, cmd->key, &ref, &c.stack, &c.row);
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    if (!step_is_expected(cmd, &c.row)) {
        return apply_refuse(a, META_PRECONDITION);
    }
    apply_version_result(a, &c.row);
    if (tier_row_has_restore(&c.row)) {
        rc = restore_get(a, cmd->key, &c.row, &c.restore);
    }
    return rc == ERRC_OK ? step_run(a, &c) : rc;
}

static enum errc pending_rewind(struct apply *a, struct slice key, struct slice value, void *data)
{
    struct meta_restore restore;
    (void)key;
    (void)data;
    const enum errc rc = tier_restore_decode(value, &restore, a->e);
    if (rc == ERRC_OK && restore.offset != 0) {
        restore.offset = 0;
        restore_put(a, &restore);
    }
    return rc;
}

enum errc apply_restores_rebuilt(struct apply *a)
{
    struct key pending;
    key_table_u64(&pending, TABLE_RESTORE, 0);
    const enum errc rc = apply_twins_rebuilt(a);
    return rc == ERRC_OK ? apply_walk(a, &pending, pending.len, pending_rewind, NULL) : rc;
}
