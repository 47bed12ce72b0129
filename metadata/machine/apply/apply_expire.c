/*
 * A version or an upload goes by a lifecycle rule. Whoever proposed it has read it, its neighbours and the rules some time ago: each is
 * looked at again here, so that nothing goes that was written, tagged, locked or spared by a new rule meanwhile.
 */
#include "common/base/crc32c.h"
#include "metadata/machine/machine_state.h"

static bool is_meant(const struct stack *stack, const struct meta_version_expire *cmd)
{
    return stack->exists && stack->current.row.seq == cmd->seq && stack->current.row.nonce == cmd->version_nonce;
}

/* A worker's clock that has jumped would keep the version below a rule's marker for as long. */
static uint64_t marker_ms(const struct apply *a, const struct meta_version_expire *cmd)
{
    const uint64_t rule_ms = a->m->rule_clock_ms; /* an idle store saves it late, but on the same day */
    bool is_ahead = a->by_job && cmd->generation != 0 && rule_ms > 0 && cmd->mtime_ms > rule_ms + META_LOCK_MARGIN_MS;
    return is_ahead ? rule_ms : cmd->mtime_ms;
}

static enum errc current_expire(struct apply *a, struct stack *stack, const struct meta_version_expire *cmd)
{
    if (!is_meant(stack, cmd) || stack->current.row.delete_marker) {
        apply_outcome(a, META_PRECONDITION);
        return ERRC_OK;
    }
    return a->bucket->bucket.versioning != META_VERSIONING_UNSET ? apply_marker_push(a, stack, cmd->nonce, marker_ms(a, cmd))
                                                                 : stack_remove_current(a, stack);
}

static enum errc only_version_expire(struct apply *a, struct stack *stack, const struct meta_version_expire *cmd)
{
    bool has_older = false;
    bool fits = is_meant(stack, cmd) && stack->current.row.delete_marker == (cmd->what == META_EXPIRE_MARKER);
    enum errc rc = fits ? stack_has_newer(a, stack, 0, 1, &has_older) : ERRC_OK;
    if (rc == ERRC_OK && (!fits || has_older)) {
        apply_outcome(a, META_PRECONDITION);
        return ERRC_OK;
    }
    return rc == ERRC_OK ? stack_remove_current(a, stack) : rc;
}

static enum errc noncurrent_expire(struct apply *a, struct stack *stack, const struct meta_version_expire *cmd)
{
    struct meta_row row;
    const struct meta_version_ref ref = { .seq = cmd->seq, .nonce = cmd->version_nonce };
    bool followed = stack->exists && stack->current.row.seq == cmd->successor;
    bool has_newer = true;
    bool found = false;
    enum errc rc = ERRC_OK;
    if (stack->exists && !followed && cmd->successor > cmd->seq) {
        rc = stack_find_seq(a, stack, cmd->successor, &followed);
    }
    if (rc == ERRC_OK && followed && cmd->newer > 0) {
        rc = stack_has_newer(a, stack, cmd->seq, cmd->newer, &has_newer);
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    if (followed && has_newer && !is_meant(stack, cmd)) {
        rc = stack_remove_version(a, stack, &ref, &found, &row);
    }
    if (rc == ERRC_OK && !found) {
        apply_outcome(a, META_PRECONDITION);
    }
    return rc;
}

/* An older version goes because the current one is due: so that must still be current, have the same tags, and not be locked. */
static enum errc purged_version_expire(struct apply *a, struct stack *stack, const struct meta_version_expire *cmd)
{
    struct meta_attributes current;
    if (!stack->exists || stack->current.row.seq != cmd->successor) {
        apply_outcome(a, META_PRECONDITION);
        return ERRC_OK;
    }
    const enum errc rc = apply_attributes_get(a, cmd->key, &stack->current.row, &current);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (cmd->nonce != 0 && cmd->nonce != UINT64_C(1) + crc32c(current.tags.data, current.tags.len)) {
        apply_outcome(a, META_PRECONDITION);
        return ERRC_OK;
    }
    apply_lock_removal_check(a, &current);
    return apply_ok(a) ? noncurrent_expire(a, stack, cmd) : ERRC_OK;
}

enum errc apply_version_expire(struct apply *a, const struct meta_version_expire *cmd)
{
    struct stack stack;
    a->lock_ms = cmd->mtime_ms < a->lock_ms ? cmd->mtime_ms : a->lock_ms;
    a->cause = cmd->generation != 0 ? META_CAUSE_RULE : a->cause;
    enum errc rc = apply_bucket_load(a, cmd->bucket_id);
    if (rc == ERRC_OK && apply_ok(a) && (cmd->generation != 0 || !a->by_job)) {
        rc = apply_lifecycle_check(a, cmd->bucket_id, cmd->generation);
    }
    if (rc == ERRC_OK && apply_ok(a) && cmd->what == META_EXPIRE_UPLOAD) {
        struct meta_upload_abort abort = { .bucket_id = cmd->bucket_id, .key = cmd->key };
        memcpy(abort.upload_id, cmd->upload_id, sizeof(abort.upload_id));
        return apply_upload_abort(a, &abort);
    }
    if (rc == ERRC_OK && apply_ok(a)) {
        rc = stack_load(a, cmd->key, &stack);
    }
    if (rc == ERRC_OK && apply_ok(a) && cmd->tags.len > 0) {
        rc = apply_tags_check(a, cmd->key, cmd->seq, cmd->tags);
    }
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    switch ((enum meta_expire)cmd->what) {
    case META_EXPIRE_CURRENT: return current_expire(a, &stack, cmd);
    case META_EXPIRE_LAST:
        return cmd->successor != 0 ? purged_version_expire(a, &stack, cmd) : only_version_expire(a, &stack, cmd);
    case META_EXPIRE_MARKER:
        return only_version_expire(a, &stack, cmd);
    case META_EXPIRE_NONCURRENT:
    case META_EXPIRE_UPLOAD: break;
    }
    return noncurrent_expire(a, &stack, cmd);
}
