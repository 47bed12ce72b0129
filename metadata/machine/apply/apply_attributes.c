/*
 * What may change of a version without making a new one: tags, ACL, retention and legal hold, in a row of ATTRIBUTES.
 *
 * Only versions whose row says so (has_attributes) have one, so that all others cost nothing. It comes and goes in the same batch
 * as the flag. Nobody changes seq, nonce or mtime of a version here.
 */
#include "common/base/assert.h"
#include "metadata/machine/machine_state.h"

static void attributes_key(struct apply *a, struct key *key, struct slice object_key, uint64_t seq)
{
    key_version(key, TABLE_ATTRIBUTES, a->bucket->bucket.id, object_key, seq);
}

void apply_attributes_put(struct apply *a, struct slice object_key, const struct meta_row *row, const struct meta_attributes *attributes)
{
    struct key key;
    if (!row->has_attributes) {
        return;
    }
    ASSERT(meta_attributes_any(attributes)); /* the row's flag and what it stands for come together */
    struct enc *value = machine_record(a->m);
    attributes_key(a, &key, object_key, row->seq);
    record_attributes_encode(value, attributes);
    apply_put(a, &key, value);
}

enum errc apply_tags_check(struct apply *a, struct slice object_key, uint64_t seq, struct slice tags)
{
    struct key key;
    struct meta_attributes there = { .tags = SLICE_EMPTY };
    struct enc *value = machine_scratch(a->m);
    attributes_key(a, &key, object_key, seq);
    enum errc rc = apply_get(a, &key, value);
    if (rc == ERRC_OK) {
        rc = record_attributes_decode(enc_slice(value), &there);
    }
    if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
        return record_error(a->e, rc, "a version's attributes");
    }
    if (!slice_equal(there.tags, tags)) {
        apply_outcome(a, META_PRECONDITION);
    }
    return ERRC_OK;
}

enum errc apply_attributes_get(struct apply *a, struct slice object_key, const struct meta_row *row, struct meta_attributes *ret)
{
    struct key key;
    *ret = (struct meta_attributes){ .lock_mode = META_LOCK_NONE };
    if (!row->has_attributes) {
        return ERRC_OK;
    }
    struct enc *value = machine_scratch(a->m);
    attributes_key(a, &key, object_key, row->seq);
    enum errc rc = apply_get(a, &key, value);
    if (rc == ERRC_NOT_FOUND) {
        return record_error(a->e, ERRC_CORRUPT, "a version: no attributes");
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = record_attributes_decode(enc_slice(value), ret);
    return rc == ERRC_OK ? ERRC_OK : record_error(a->e, rc, "a version's attributes");
}

void apply_attributes_delete(struct apply *a, struct slice object_key, uint64_t seq)
{
    struct key key;
    attributes_key(a, &key, object_key, seq);
    apply_delete(a, &key);
}

enum errc apply_version_push(struct apply *a, struct stack *stack, struct meta_row *row, const struct meta_attributes *given)
{
    ASSERT(!row->delete_marker); /* it has no attributes, and the default retention is not for it */
    row->is_imported = false;    /* the row may come from a copy's source */
    row->imported_seq = 0;
    row->foreign_id = SLICE_EMPTY;
    if (a->import != NULL) {
        return apply_import_place(a, stack, row, given);
    }
    if (a->replica != NULL) {
        return apply_replica_place(a, stack, row);
    }
    struct meta_attributes attributes = *given;
    apply_lock_default(a, row->mtime_ms, &attributes); /* whether there is one; from when on, stack_push decides */
    row->has_attributes = meta_attributes_any(&attributes);
    row->replication = (struct meta_row_replication){ .alias = 0 }; /* not that of a copy's source */
    enum errc rc = apply_replication_new(a, stack->key, given->tags, row);
    rc = rc == ERRC_OK ? stack_push(a, stack, row) : rc;
    if (rc == ERRC_OK && apply_ok(a) && row->has_attributes) {
        attributes = *given;
        apply_lock_default(a, row->mtime_ms, &attributes);
        apply_attributes_put(a, stack->key, row, &attributes);
    }
    return rc;
}

/* The version that the command means, or the outcome that queries give: NO_KEY, NO_VERSION; NO_KEY for any delete marker. */
static enum errc version_find(struct apply *a, const struct meta_version_set *cmd, struct stack *stack, struct meta_row *ret_row)
{
    bool found = stack->exists;
    *ret_row = stack->current.row;
    if (cmd->has_version) {
        enum errc rc = stack_find(a, stack, &cmd->version, &found, ret_row);
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    if (!found) {
        apply_outcome(a, cmd->has_version ? META_NO_VERSION : META_NO_KEY);
        return ERRC_OK;
    }
    apply_version_result(a, ret_row);
    if (ret_row->delete_marker) {
        apply_outcome(a, META_NO_KEY);
        a->result.delete_marker = true;
    }
    return ERRC_OK;
}

/* Returns the parts that count as changed. */
static unsigned parts_set(struct apply *a, const struct meta_version_set *cmd, const struct meta_row *row, struct meta_attributes *to)
{
    const struct meta_attributes *from = &cmd->attributes;
    unsigned parts = slice_equal(to->acl, from->acl) ? cmd->parts & ~(unsigned)META_SET_ACL : cmd->parts;
    bool is_stamped = (a->bucket->bucket.documents & META_DOC_BIT(META_DOC_REPLICATION_PLAN)) != 0 || row->replication.alias != 0 ||
                      row->replication.copied != 0 || meta_attributes_stamp(to) != 0 ||
                      (a->m->was_ever_paired && machine_level(a->m) >= META_SITE_SWITCH_LEVEL);
    apply_lock_change(a, cmd, to);
    to->tags = (parts & META_SET_TAGS) != 0 ? from->tags : to->tags;
    to->acl = (parts & META_SET_ACL) != 0 ? from->acl : to->acl;
    for (unsigned part = 0; is_stamped && part < META_STAMP_COUNT; part++) {
        uint64_t later = a->leader_ms > to->stamps[part] ? a->leader_ms : to->stamps[part] + 1;
        to->stamps[part] = (parts & 1u << part) != 0 ? later : to->stamps[part];
    }
    return parts;
}

static void changes_note(struct apply *a, unsigned parts, struct slice key, const struct meta_row *row, const struct meta_attributes *now)
{
    const enum meta_change_what changes[META_STAMP_COUNT] = { now->tags.len > 0 ? META_CHANGE_TAG : META_CHANGE_UNTAG, META_CHANGE_ACL,
                                                              META_CHANGE_RETENTION, META_CHANGE_HOLD };
    for (unsigned part = 0; part < META_STAMP_COUNT; part++) {
        if ((parts & 1u << part) != 0) {
            apply_journal_version(a, changes[part], key, row);
        }
    }
}

static enum errc version_set(struct apply *a, struct meta_version_set *cmd, struct stack *stack)
{
    struct meta_row row;
    struct meta_attributes attributes;
    enum errc rc = version_find(a, cmd, stack, &row);
    if (rc == ERRC_OK && apply_ok(a) && a->import != NULL) {
        rc = apply_import_refresh_check(a, &row, cmd);
    }
    if (rc == ERRC_OK && apply_ok(a)) {
        rc = apply_attributes_get(a, stack->key, &row, &attributes);
    }
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    const struct meta_row before = row;
    unsigned parts = a->replica != NULL ? apply_replica_merge(a, cmd->bypass, &attributes) : parts_set(a, cmd, &row, &attributes);
    rc = apply_ok(a) && parts != 0 ? apply_replication_change(a, stack->key, &row) : ERRC_OK;
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    changes_note(a, parts, cmd->key, &row, &attributes);
    row.has_attributes = meta_attributes_any(&attributes);
    if (row.has_attributes != before.has_attributes || row.replication.pending != before.replication.pending) {
        stack_row_put(a, stack, &row);
    }
    if (before.has_attributes && !row.has_attributes) {
        apply_attributes_delete(a, stack->key, row.seq);
    }
    apply_attributes_put(a, stack->key, &row, &attributes);
    return apply_trace_change(a, stack->key, &row, parts);
}

enum errc apply_version_set(struct apply *a, const struct meta_version_set *cmd)
{
    struct stack stack;
    bool is_partial = cmd->attributes.event_hold != META_HOLD_UNSET; /* what is there decides, too: apply_lock_change() */
    if (cmd->parts == 0 || cmd->key.len == 0 || (!is_partial && !apply_lock_valid(&cmd->attributes))) {
        apply_outcome(a, META_INVALID);
        return ERRC_OK;
    }
    enum errc rc = apply_bucket_load(a, cmd->bucket_id);
    if (rc == ERRC_OK && apply_ok(a)) {
        rc = stack_load(a, cmd->key, &stack);
    }
    if (rc == ERRC_OK && apply_ok(a)) {
        rc = apply_migration_await(a, &stack, cmd->has_version ? &cmd->version : NULL);
    }
    struct meta_version_set set = *cmd;
    return rc == ERRC_OK && apply_ok(a) ? version_set(a, &set, &stack) : rc;
}
