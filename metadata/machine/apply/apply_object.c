/*
 * Objects: put (also the second half of a copy) and delete.
 */
#include "metadata/machine/apply/adopt_parts.h"
#include "metadata/machine/apply/apply_rewrite.h"
#include "metadata/machine/machine_state.h"

#include "common/base/level.h"
#include "metadata/machine/pack_queue.h"

void apply_version_result(struct apply *a, const struct meta_row *row)
{
    a->result.seq = meta_row_public_seq(row);
    a->result.nonce = row->nonce;
    a->result.foreign_id = row->foreign_id;
    a->result.mtime_ms = row->mtime_ms;
    a->result.null_version = row->null_version;
    a->result.versioned = a->bucket->bucket.versioning != META_VERSIONING_UNSET;
}

/* What the command says about its data agrees with itself. */
static bool data_valid(const struct meta_object_put *cmd)
{
    const struct meta_body *body = &cmd->body;
    if (cmd->key.len == 0 || cmd->row.delete_marker || cmd->row.etag.len > ETAG_BYTES_MAX) {
        return false;
    }
    switch (body->data_kind) {
    case META_DATA_NONE:
        return cmd->row.size == 0 && cmd->extent_count == 0;
    case META_DATA_INLINE:
        return cmd->row.size == body->inline_bytes.len && cmd->extent_count == 0;
    case META_DATA_EXTENTS:
        return body->ref_count > 0;
    default:
        return adopt_parts_valid(body); /* only adoptions carry references for parts */
    }
}

void apply_body_put(struct apply *a, struct slice object_key, uint64_t seq, const struct body_record *body, struct slice inline_bytes)
{
    struct key key;
    struct enc *value = machine_record(a->m);
    key_version(&key, TABLE_BODY, a->bucket->bucket.id, object_key, seq);
    record_body_encode(value, body);
    apply_put(a, &key, value);
    if (body->data_kind == META_DATA_INLINE) {
        key_version(&key, TABLE_INLINE, a->bucket->bucket.id, object_key, seq);
        record_bytes_encode(value, inline_bytes);
        apply_put(a, &key, value);
    }
}

static void body_put(struct apply *a, const struct meta_object_put *cmd, const struct meta_row *row)
{
    struct enc *refs = machine_scratch(a->m);
    record_refs_encode(refs, cmd->body.ref_count, cmd->body.refs);
    struct body_record body = {
        .headers = cmd->body.headers,
        .user_metadata = cmd->body.user_metadata,
        .checksum = cmd->body.checksum,
        .data_kind = cmd->body.data_kind,
        .ref_count = cmd->body.ref_count,
        .refs = enc_slice(refs),
    };
    if (body.data_kind == META_DATA_PARTS) {
        adopt_parts_put(a, cmd, &body);
    }
    apply_body_put(a, cmd->key, row->seq, &body, cmd->body.inline_bytes);
    pack_queue_add(a, a->bucket->bucket.id, cmd->key, row, &body);
}

static enum errc data_use(struct apply *a, const struct meta_object_put *cmd, bool adopted)
{
    if (cmd->body.data_kind != META_DATA_EXTENTS && cmd->body.data_kind != META_DATA_PARTS) {
        return ERRC_OK;
    }
    struct extent_use use = {
        .session = cmd->session,
        .map_revision = cmd->map_revision,
        .adopted = adopted,
        .extent_count = cmd->extent_count,
        .extents = cmd->extents,
        .ref_count = cmd->body.ref_count,
        .refs = cmd->body.refs,
        .size = cmd->row.size,
    };
    return extent_use(a, &use);
}

enum origin {
    ORIGIN_CLIENT,
    ORIGIN_LOST,       /* a lost history: comes back as the current version, unless that is newer */
    ORIGIN_LOST_OLDER, /* likewise, and below what is newer */
};

/* Extents come back once; bytes that the command carries have none that would tell. */
static enum errc adopt_check(struct apply *a, const struct meta_object_put *cmd, const struct stack *stack, enum origin origin)
{
    bool found = false;
    bool newer = stack->exists && !stack->current.row.is_imported && stack->current.row.mtime_ms > cmd->row.mtime_ms;
    bool versions = a->bucket->bucket.versioning != META_VERSIONING_UNSET;
    enum errc rc = ERRC_OK;
    if (origin == ORIGIN_LOST ? newer : !newer || !versions) {
        apply_outcome(a, META_PRECONDITION);
    } else if (cmd->extent_count == 0) {
        rc = stack_holds(a, stack, &cmd->row, origin == ORIGIN_LOST, &found);
    }
    if (found) {
        apply_outcome(a, META_EXISTS);
    }
    return rc;
}

/* apply_version_push(), of one that does not become the current version. */
static enum errc version_insert(struct apply *a, struct stack *stack, struct meta_row *row, const struct meta_attributes *given)
{
    struct meta_attributes attributes = *given;
    apply_lock_default(a, row->mtime_ms, &attributes);
    row->has_attributes = meta_attributes_any(&attributes);
    enum errc rc = apply_replication_new(a, stack->key, attributes.tags, row);
    rc = rc == ERRC_OK ? stack_insert(a, stack, row) : rc;
    if (rc == ERRC_OK && apply_ok(a)) {
        apply_attributes_put(a, stack->key, row, &attributes);
    }
    return rc;
}

static enum meta_change_what change_of(const struct apply *a)
{
    return a->origin.way == META_WAY_COPY ? META_CHANGE_COPY : a->origin.way == META_WAY_FORM ? META_CHANGE_POST : META_CHANGE_PUT;
}

/*
 * Shards are written before the version has its seq, so an id with the seq could not be rebuilt from them. A version with extents of its
 * own is therefore named by its time, provided that the time alone orders it. Replicas bring their id, and null versions have none.
 */
static void id_choose(const struct apply *a, const struct meta_object_put *cmd, const struct stack *stack, enum origin origin,
                      struct meta_row *row)
{
    if (a->import != NULL) {
        return;
    }
    if (origin != ORIGIN_LOST_OLDER && (a->replica != NULL || a->bucket->bucket.versioning != META_VERSIONING_ENABLED)) {
        return;
    }
    if (origin != ORIGIN_CLIENT) {
        row->is_salvaged = cmd->lost_seq != 0;
        row->lost_seq = cmd->lost_seq;
        return;
    }
    row->has_time_id = machine_level(a->m) >= LEVEL_RECOVERY && cmd->extent_count > 0 && row->mtime_ms >> META_TIME_ID_BITS == 0 &&
                       row->mtime_ms > (stack->exists ? stack->current.row.mtime_ms : 0);
}

/* A job that replaces a version by a copy names it in a condition. Without versioning, the copy is then all that is left. */
static bool is_rewrite(const struct apply *a, const struct meta_object_put *cmd, const struct stack *stack)
{
    return a->by_job && cmd->conditions.if_match.len > 0 && stack->exists && stack->current.row.null_version &&
           a->bucket->bucket.versioning != META_VERSIONING_ENABLED;
}

static enum errc object_put(struct apply *a, const struct meta_object_put *cmd, enum origin origin)
{
    struct stack stack;
    if (!data_valid(cmd)) {
        apply_outcome(a, META_INVALID);
        return ERRC_OK;
    }
    enum errc rc = apply_bucket_load(a, cmd->bucket_id);
    if (rc == ERRC_OK && apply_ok(a) && origin == ORIGIN_CLIENT) { /* others: the older state may not know of the bucket's lock */
        apply_lock_new_check(a, &cmd->attributes);
    }
    if (rc == ERRC_OK && apply_ok(a)) {
        rc = stack_load(a, cmd->key, &stack);
    }
    if (rc == ERRC_OK && apply_ok(a) && origin != ORIGIN_CLIENT) {
        rc = apply_removal_check(a, cmd->key, &cmd->row);
    }
    if (rc == ERRC_OK && apply_ok(a) && origin != ORIGIN_CLIENT && a->import == NULL) {
        rc = adopt_check(a, cmd, &stack, origin);
    }
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    rc = stack_check(a, &stack, &cmd->conditions);
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    rc = data_use(a, cmd, origin != ORIGIN_CLIENT); /* before the old version is dropped: it may be a copy onto itself */
    if (rc == ERRC_OK && apply_ok(a) && is_rewrite(a, cmd, &stack)) {
        rc = apply_rewrite_put_check(a, cmd, &stack.current.row);
    }
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    struct meta_row row = cmd->row;
    id_choose(a, cmd, &stack, origin, &row);
    rc = origin == ORIGIN_LOST_OLDER ? version_insert(a, &stack, &row, &cmd->attributes)
                                     : apply_version_push(a, &stack, &row, &cmd->attributes);
    if (rc == ERRC_OK && apply_ok(a)) {
        if (row.has_time_id || row.is_salvaged) {
            stack_alias_put(a, &stack, &row);
        }
        body_put(a, cmd, &row);
        apply_journal_version(a, change_of(a), cmd->key, &row);
        apply_version_result(a, &row);
        a->result.etag = row.etag;
        a->result.checksum = cmd->body.checksum;
    }
    return rc;
}

enum errc apply_object_put(struct apply *a, const struct meta_object_put *cmd)
{
    a->guard = QUOTA_GUARD_WRITE;
    return object_put(a, cmd, ORIGIN_CLIENT);
}

/* Of extents that a forgotten session wrote, or of bytes that lay in a packed one. */
static enum errc adopt(struct apply *a, const struct meta_object_put *cmd, enum origin origin)
{
    if (cmd->extent_count == 0 && cmd->body.data_kind != META_DATA_INLINE) {
        apply_outcome(a, META_INVALID);
        return ERRC_OK;
    }
    a->cause = META_CAUSE_SALVAGE;
    return object_put(a, cmd, a->import != NULL ? ORIGIN_LOST : origin); /* an import brings its place */
}

enum errc apply_object_adopt(struct apply *a, const struct meta_object_put *cmd)
{
    return adopt(a, cmd, ORIGIN_LOST);
}

enum errc apply_version_adopt(struct apply *a, const struct meta_object_put *cmd)
{
    return adopt(a, cmd, ORIGIN_LOST_OLDER);
}

static enum errc delete_version_check(struct apply *a, const struct stack *stack, const struct meta_version_ref *ref)
{
    if (a->import != NULL) {
        return apply_import_removal_check(a, stack, ref);
    }
    return a->bucket->bucket.versioning != META_VERSIONING_UNSET ? apply_migration_await(a, stack, ref) : ERRC_OK;
}

static enum errc delete_version(struct apply *a, struct stack *stack, const struct meta_version_ref *ref)
{
    bool found;
    struct meta_row row;
    enum errc rc = delete_version_check(a, stack, ref);
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    rc = stack_remove_version(a, stack, ref, &found, &row);
    if (rc == ERRC_OK && !found && (ref->null_version || ref->seq != 0)) {
        apply_trace_removal(a, stack->key, ref);
        apply_removal_note(a, stack->key, ref->null_version ? 0 : ref->nonce, ref->null_version);
    }
    a->result.versioned = a->bucket->bucket.versioning != META_VERSIONING_UNSET;
    if (rc == ERRC_OK && found && apply_ok(a)) {
        apply_version_result(a, &row);
        a->result.delete_marker = row.delete_marker;
    }
    return rc; /* an unknown version: OK with seq 0 (S3-SURFACE 4.8: 204) */
}

static enum errc marker_place(struct apply *a, struct stack *stack, struct meta_row *row)
{
    if (a->import != NULL) {
        return apply_import_place(a, stack, row, &(struct meta_attributes){ .tags = SLICE_EMPTY });
    }
    if (a->replica != NULL) {
        return apply_replica_place(a, stack, row);
    }
    const enum errc rc = apply_replication_new(a, stack->key, SLICE_EMPTY, row);
    return rc == ERRC_OK ? stack_push(a, stack, row) : rc;
}

enum errc apply_marker_push(struct apply *a, struct stack *stack, uint64_t nonce, uint64_t mtime_ms)
{
    struct meta_row row = { .nonce = nonce, .mtime_ms = mtime_ms, .delete_marker = true };
    enum errc rc = marker_place(a, stack, &row);
    if (rc == ERRC_OK && apply_ok(a)) {
        apply_journal_version(a, META_CHANGE_MARKER, stack->key, &row);
        apply_version_result(a, &row);
        a->result.delete_marker = true;
        a->result.made_marker = true;
    }
    return rc;
}

enum errc apply_object_delete(struct apply *a, const struct meta_object_delete *cmd)
{
    struct stack stack;
    a->bypass = cmd->bypass;
    enum errc rc = apply_bucket_load(a, cmd->bucket_id);
    if (rc == ERRC_OK && apply_ok(a)) {
        rc = stack_load(a, cmd->key, &stack);
    }
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    rc = stack_check(a, &stack, &cmd->conditions);
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    if (cmd->has_version) {
        return delete_version(a, &stack, &cmd->version);
    }
    if (a->bucket->bucket.versioning != META_VERSIONING_UNSET) {
        /* A replica that is older than the current version goes below it. */
        a->marks_absent_key =
            !stack.exists || stack.current.row.delete_marker || (a->replica != NULL && a->replica->mtime_ms <= stack.current.row.mtime_ms);
        return apply_marker_push(a, &stack, cmd->nonce, cmd->mtime_ms);
    }
    if (a->replica != NULL || a->import != NULL) {
        apply_outcome(a, META_BUCKET_STATE);
        return ERRC_OK;
    }
    if (!stack.exists) {
        apply_trace_removal(a, cmd->key, &(struct meta_version_ref){ .null_version = true });
        apply_removal_note(a, cmd->key, 0, true);
        const bool notifies = (a->bucket->bucket.documents & META_DOC_BIT(META_DOC_NOTIFICATION)) != 0;
        if (notifies && a->origin.given && machine_level(a->m) >= LEVEL_MINIO) { /* AWS reports a client's delete all the same */
            apply_journal_version(a, META_CHANGE_ABSENT, cmd->key, &(struct meta_row){ .seq = 0 });
        }
        return ERRC_OK;
    }
    apply_version_result(a, &stack.current.row);
    return stack_remove_current(a, &stack);
}
