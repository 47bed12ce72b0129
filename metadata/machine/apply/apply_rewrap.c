/*
 * The key of a sealed version is wrapped otherwise: one row of BODY changes, whatever the version's size and parts.
 *
 * A stand-by must get the new wrap, and never an older one after it. The stamp of the version's ACL, which no other destination is told,
 * orders them: with a mirror's replica the command merges attributes, and replaces whatever wrap there is if that stamp is a later one.
 */
#include "metadata/machine/machine_state.h"

static enum errc wrap_replace(struct apply *a, const struct meta_version_rewrap *cmd, uint64_t seq)
{
    struct key key;
    struct body_record body;
    struct meta_envelope envelope;
    key_version(&key, TABLE_BODY, cmd->bucket_id, cmd->key, seq);
    enum errc rc = apply_body_get(a, &key, machine_scratch(a->m), &body);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? record_error(a->e, ERRC_CORRUPT, "a version: no body") : rc;
    }
    if (!meta_envelope_split(body.user_metadata, &envelope) || (a->replica == NULL && !slice_equal(envelope.wrap, cmd->before))) {
        apply_outcome(a, META_STALE);
        return ERRC_OK;
    }
    struct enc *after = machine_scratch(a->m), *record = machine_record(a->m);
    envelope.wrap = cmd->after;
    meta_envelope_append(after, &envelope);
    body.user_metadata = enc_slice(after);
    record_body_encode(record, &body);
    apply_put(a, &key, record);
    return ERRC_OK;
}

static enum errc mirrors_take(struct apply *a, const struct meta_version_rewrap *cmd, const struct meta_row *row,
                              const struct meta_attributes *attributes)
{
    const struct meta_version_set set = { .bucket_id = cmd->bucket_id, .key = cmd->key, .has_version = true, .bypass = true,
                                          .version = { .seq = cmd->seq, .nonce = cmd->nonce },
                                          .parts = META_SET_TAGS | META_SET_ACL | META_SET_RETENTION | META_SET_HOLD };
    const bool is_later = a->replica->attributes.stamps[META_STAMP_ACL] > attributes->stamps[META_STAMP_ACL];
    enum errc rc = is_later ? wrap_replace(a, cmd, row->seq) : ERRC_OK;
    return rc == ERRC_OK && apply_ok(a) ? apply_version_set(a, &set) : rc;
}

enum errc apply_version_rewrap(struct apply *a, const struct meta_version_rewrap *cmd)
{
    const struct meta_version_ref ref = { .seq = cmd->seq, .nonce = cmd->nonce };
    struct stack stack;
    struct meta_row row;
    struct meta_attributes attributes;
    bool found = false;
    enum errc rc = apply_bucket_load(a, cmd->bucket_id);
    rc = rc == ERRC_OK && apply_ok(a) ? stack_load(a, cmd->key, &stack) : rc;
    rc = rc == ERRC_OK && apply_ok(a) ? stack_find(a, &stack, &ref, &found, &row) : rc;
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    if (!found || row.delete_marker) {
        apply_outcome(a, META_NO_VERSION);
        return ERRC_OK;
    }
    rc = apply_attributes_get(a, cmd->key, &row, &attributes);
    if (rc == ERRC_OK && a->replica != NULL) {
        return mirrors_take(a, cmd, &row, &attributes);
    }
    if (rc == ERRC_OK && !cmd->keeps_key) {
        apply_lock_removal_check(a, &attributes);
    }
    rc = rc == ERRC_OK && apply_ok(a) ? wrap_replace(a, cmd, row.seq) : rc;
    rc = rc == ERRC_OK && apply_ok(a) ? apply_replication_mirror_owe(a, &stack, &row, &attributes) : rc;
    if (rc == ERRC_OK && apply_ok(a)) {
        apply_journal_version(a, META_CHANGE_ENCRYPTION, cmd->key, &row);
        apply_version_result(a, &row);
    }
    return rc;
}
