/*
 * Versions that a migration copies from its source, and what a repeated run changes about them (meta_command.import).
 */
#include "metadata/machine/migration_rows.h"

static enum errc trace_get(struct apply *a, struct slice key, const struct meta_row *row, uint8_t *ret_trace)
{
    const struct migration_rows rows = migration_rows_of(a);
    const struct meta_version_ref version = migration_ref_of(row);
    return migration_trace_get(&rows, key, &version, ret_trace);
}

/* Without versioning, the key's row says that it has arrived. */
static void key_complete(struct apply *a, struct slice key)
{
    if (a->import->completes_key && a->cause != META_CAUSE_SALVAGE && a->bucket->bucket.versioning != META_VERSIONING_UNSET) {
        apply_arrival_put(a, key);
    }
}

static void import_check(struct apply *a, const struct stack *stack, const struct meta_row *row, const struct meta_attributes *attributes)
{
    const struct meta_import *import = a->import;
    if (stack->key.len == 0 || import->place == 0 || import->place >= META_IMPORT_PLACE_END || a->replica != NULL ||
        (!import->id.null_version && import->id.seq == 0)) {
        apply_outcome(a, META_INVALID);
    } else if (a->bucket->bucket.versioning == META_VERSIONING_UNSET && (!import->id.null_version || row->delete_marker)) {
        apply_outcome(a, META_BUCKET_STATE);
    } else if (a->cause != META_CAUSE_SALVAGE) { /* a restored bucket may not know of its lock */
        apply_lock_new_check(a, attributes);
    }
}

/* The source has overwritten its null version. An older one comes from a copier that was overtaken. */
static bool null_is_newer(const struct apply *a, const struct meta_row *row, const struct meta_row *there)
{
    if (a->cause == META_CAUSE_SALVAGE && apply_row_is_later(a, there, row)) { /* it would become a second null version, below that one */
        return false;
    }
    if (row->mtime_ms != there->mtime_ms) {
        return row->mtime_ms > there->mtime_ms;
    }
    return row->delete_marker != there->delete_marker || row->size != there->size || !slice_equal(row->etag, there->etag);
}

static enum errc winner_decide(struct apply *a, const struct stack *stack, const struct meta_row *row)
{
    const struct meta_version_ref version = migration_ref_of(row);
    struct meta_row there;
    bool found = false;
    uint8_t trace;
    enum errc rc = trace_get(a, stack->key, row, &trace);
    if (rc == ERRC_OK) {
        rc = stack_find(a, stack, &version, &found, &there);
    }
    if (found && there.is_imported && !(row->null_version && null_is_newer(a, row, &there))) {
        apply_outcome(a, META_EXISTS);
    } else if (trace != 0 || (found && !there.is_imported)) {
        apply_outcome(a, META_SUPERSEDED);
    }
    return rc;
}

static void row_identify(const struct meta_import *import, struct meta_row *row)
{
    row->is_imported = true;
    row->seq = import->place;
    row->null_version = import->id.null_version;
    if (!row->null_version) {
        row->imported_seq = import->id.seq;
        row->nonce = import->id.nonce;
        row->foreign_id = import->id.foreign_id;
    }
}

enum errc apply_import_place(struct apply *a, struct stack *stack, struct meta_row *row, const struct meta_attributes *attributes)
{
    import_check(a, stack, row, attributes);
    if (!apply_ok(a)) {
        return ERRC_OK;
    }
    row_identify(a->import, row);
    row->has_attributes = meta_attributes_any(attributes);
    enum errc rc = winner_decide(a, stack, row);
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    rc = apply_replication_new(a, stack->key, attributes->tags, row);
    if (rc == ERRC_OK) {
        rc = stack_import(a, stack, row);
    }
    if (rc == ERRC_OK && apply_ok(a)) {
        apply_attributes_put(a, stack->key, row, attributes);
        key_complete(a, stack->key);
    }
    return rc;
}

enum errc apply_import_removal_check(struct apply *a, const struct stack *stack, const struct meta_version_ref *version)
{
    struct meta_row row;
    bool found;
    uint8_t trace = 0;
    enum errc rc = stack_find(a, stack, version, &found, &row);
    if (rc == ERRC_OK && found) {
        rc = trace_get(a, stack->key, &row, &trace);
    }
    if (rc == ERRC_OK && found && (!row.is_imported || trace != 0)) {
        apply_outcome(a, META_SUPERSEDED);
    }
    a->bypass = true; /* whoever deleted it at the source was allowed to */
    key_complete(a, stack->key);
    return rc;
}

enum errc apply_import_refresh_check(struct apply *a, const struct meta_row *row, struct meta_version_set *cmd)
{
    uint8_t trace;
    const enum errc rc = trace_get(a, cmd->key, row, &trace);
    cmd->parts &= (uint8_t)~trace;
    cmd->bypass = true;
    if (!row->is_imported || cmd->parts == 0) {
        apply_outcome(a, META_SUPERSEDED);
    }
    if (!a->bucket->bucket.lock.enabled) { /* there is no lock to clear */
        apply_lock_new_check(a, &cmd->attributes);
        cmd->parts &= META_SET_TAGS | META_SET_ACL;
    }
    key_complete(a, cmd->key);
    return rc;
}
