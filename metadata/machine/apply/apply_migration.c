/*
 * A bucket's migration record, the commands that each phase refuses, and the traces that changes made here leave.
 */
#include "metadata/machine/migration_rows.h"

#define TRACE_EXPECTED 1

static enum errc record_get(struct apply *a, struct meta_migration *ret)
{
    const struct migration_rows rows = migration_rows_of(a);
    const enum errc rc = migration_record_get(&rows, ret);
    return rc == ERRC_CONFLICT ? record_error(a->e, ERRC_CORRUPT, "a bucket: no migration") : rc;
}

bool apply_migration_document_valid(const struct meta_document *document)
{
    struct meta_migration migration;
    return document->kind == META_DOC_MIGRATION && document->name.len == 0 &&
           meta_migration_decode(document->value, &migration) == ERRC_OK && migration.phase != META_MIGRATION_FINISHED;
}

/* ---- refusals ---- */

/* The phase that the command needs, or 0 if any will do. */
static unsigned phase_needed(const struct apply *a)
{
    switch (a->command->type) {
    case META_CMD_OBJECT_PUT:
    case META_CMD_OBJECT_DELETE:
    case META_CMD_UPLOAD_CREATE:
    case META_CMD_UPLOAD_COMPLETE:
    case META_CMD_VERSION_SET:
    case META_CMD_VERSION_COPY:
        return a->replica != NULL ? META_MIGRATION_FINISHED : META_MIGRATION_LIVE;
    case META_CMD_BUCKET_DELETE:
        return META_MIGRATION_PREPARING;
    case META_CMD_BUCKET_VERSIONING:
        return a->command->bucket_versioning.versioning != a->bucket->bucket.versioning ? META_MIGRATION_PREPARING : 0;
    case META_CMD_REPLICATION_PUT: /* other stores order versions by their arrival, which is arbitrary for imports */
        return a->command->replication_put.what == META_REPLICATION_RULES && a->command->replication_put.count > 0 ? META_MIGRATION_FINISHED
                                                                                                                   : 0;
    case META_CMD_DOCUMENT_PUT:
        return a->command->document_put.document.kind == META_DOC_MIGRATED ? META_MIGRATION_FINISHED : 0;
    case META_CMD_JOB_PUT:
    case META_CMD_VERSION_EXPIRE:
        return META_MIGRATION_FINISHED;
    default:
        return 0;
    }
}

enum errc apply_migration_admit(struct apply *a)
{
    struct meta_migration migration;
    if (a->command == NULL || a->command->type == META_CMD_BUCKET_CREATE) {
        return ERRC_OK;
    }
    if (!meta_bucket_is_migrating(&a->bucket->bucket)) {
        if (a->import != NULL && a->cause != META_CAUSE_SALVAGE && a->command->type != META_CMD_UPLOAD_ABORT) {
            apply_outcome(a, META_BUCKET_STATE);
        }
        return ERRC_OK;
    }
    const unsigned needed = phase_needed(a);
    if (needed == 0) {
        return ERRC_OK;
    }
    const enum errc rc = record_get(a, &migration);
    if (rc == ERRC_OK && migration.phase != needed) {
        apply_outcome(a, a->import != NULL ? META_BUCKET_STATE : META_MIGRATING);
    }
    return rc;
}

static bool is_local_change(const struct apply *a)
{
    return meta_bucket_is_migrating(&a->bucket->bucket) && a->import == NULL;
}

enum errc apply_migration_is_final(struct apply *a, const struct stack *stack, bool *ret_final)
{
    *ret_final = true;
    if (!is_local_change(a) || a->cause == META_CAUSE_SALVAGE) {
        return ERRC_OK;
    }
    const struct migration_rows rows = migration_rows_of(a);
    return migration_is_final(&rows, stack->key, stack->exists ? &stack->current.row : NULL, ret_final);
}

enum errc apply_migration_await(struct apply *a, const struct stack *stack, const struct meta_version_ref *version)
{
    struct meta_row row = stack->current.row;
    bool found = stack->exists, is_final = true;
    if (!is_local_change(a)) {
        return ERRC_OK;
    }
    enum errc rc = version != NULL ? stack_find(a, stack, version, &found, &row) : ERRC_OK;
    if (rc != ERRC_OK) {
        return rc;
    }
    const struct migration_rows rows = migration_rows_of(a);
    /* A null version written here hides that of the source, which would be served again once this one is deleted. */
    const bool uncovers_source = row.null_version && a->command->type == META_CMD_OBJECT_DELETE;
    if (!found && version != NULL) {
        rc = migration_is_absent(&rows, stack->key, version, &is_final);
    } else if (!found || row.is_imported || uncovers_source) {
        rc = migration_has_arrived(&rows, stack->key, stack->exists ? &stack->current.row : NULL, &is_final);
    }
    if (!is_final) {
        apply_outcome(a, META_NOT_ARRIVED);
    }
    return rc;
}

/* ---- traces ---- */

static void trace_put(struct apply *a, const struct key *key, uint8_t trace)
{
    struct enc *value = machine_record(a->m);
    migration_trace_encode(value, trace);
    apply_put(a, key, value);
}

void apply_trace_removal(struct apply *a, struct slice object_key, const struct meta_version_ref *version)
{
    struct key key;
    if (is_local_change(a)) {
        migration_trace_key(&key, a->bucket->bucket.id, object_key, version);
        trace_put(a, &key, META_PROBE_REMOVED);
    }
}

enum errc apply_trace_change(struct apply *a, struct slice object_key, const struct meta_row *row, unsigned parts)
{
    struct key key;
    uint8_t trace;
    if (!is_local_change(a) || !row->is_imported || parts == 0) {
        return ERRC_OK;
    }
    const struct migration_rows rows = migration_rows_of(a);
    const struct meta_version_ref version = migration_ref_of(row);
    const enum errc rc = migration_trace_get(&rows, object_key, &version, &trace);
    migration_trace_key(&key, a->bucket->bucket.id, object_key, &version);
    trace_put(a, &key, (uint8_t)(trace | parts));
    return rc;
}

void apply_arrival_put(struct apply *a, struct slice object_key)
{
    struct key key;
    key_object(&key, TABLE_TRACE, a->bucket->bucket.id, object_key);
    trace_put(a, &key, META_PROBE_ARRIVED);
}

/* ---- the record ---- */

static void record_put(struct apply *a, enum meta_document_kind kind, const struct meta_migration *migration)
{
    struct enc *text = machine_scratch(a->m);
    struct meta_bucket bucket = a->bucket->bucket;
    meta_migration_encode(text, migration);
    apply_document_insert(a, bucket.id, &(struct meta_document){ .kind = (uint8_t)kind, .value = enc_slice(text) });
    bucket.documents = (bucket.documents & ~META_DOC_BIT(META_DOC_MIGRATION)) | META_DOC_BIT(kind);
    bucket.revision++;
    apply_bucket_put(a, &bucket);
}

static void migration_finish(struct apply *a, struct meta_migration *migration)
{
    const struct meta_bucket before = a->bucket->bucket;
    migration->phase = META_MIGRATION_FINISHED;
    migration->finished_ms = a->leader_ms;
    record_put(a, META_DOC_MIGRATED, migration);
    apply_document_delete(a, before.id, &(struct meta_document){ .kind = META_DOC_MIGRATION });
    if ((before.documents & META_DOC_BIT(META_DOC_LIFECYCLE)) != 0) {
        apply_lifecycle_begin(a, before.id, before.revision + 1);
    }
    gc_add(a, &(struct gc_record){ .kind = GC_TRACES, .bucket = before.id });
}

static void arrivals_put(struct apply *a, const struct meta_migration *migration, const struct meta_migration_put *cmd)
{
    if (migration->phase != META_MIGRATION_LIVE) {
        apply_outcome(a, META_BUCKET_STATE);
        return;
    }
    for (uint32_t i = 0; i < cmd->key_count; i++) {
        apply_arrival_put(a, cmd->keys[i]);
    }
}

static enum errc expectations_put(struct apply *a, const struct meta_migration_put *cmd)
{
    for (uint32_t i = 0; i < cmd->key_count; i++) {
        const struct migration_rows rows = migration_rows_of(a);
        struct key key;
        uint8_t state = 0;
        const enum errc rc = migration_probe(&rows, &(const struct meta_probe){ .key = cmd->keys[i] }, &state);
        if (rc != ERRC_OK) {
            return rc;
        }
        migration_expected_key(&key, a->bucket->bucket.id, cmd->keys[i]);
        if ((state & META_PROBE_ARRIVED) != 0) {
            apply_delete(a, &key);
        } else {
            trace_put(a, &key, TRACE_EXPECTED);
        }
    }
    return ERRC_OK;
}

static enum errc expectations_refuse(struct apply *a)
{
    struct kv *kv = a->m->kv;
    struct key first;
    migration_expected_key(&first, a->bucket->bucket.id, SLICE_EMPTY);
    struct key end = first;
    key_successor(&end);
    struct kv_iterator *it = kv->vt->iterate(kv, key_slice(&first), key_slice(&end));
    kv->vt->iterator_seek(it, key_slice(&first));
    if (kv->vt->iterator_valid(it)) {
        apply_outcome(a, META_PRECONDITION);
    }
    const enum errc rc = kv->vt->iterator_error(it, a->e);
    kv->vt->iterator_destroy(it);
    return rc;
}

static void record_change(struct apply *a, struct meta_migration *migration, const struct meta_migration_put *cmd)
{
    if (cmd->step == META_MIGRATION_NOTE || cmd->detail.len > 0) {
        migration->detail = cmd->detail;
    }
    if (cmd->step == META_MIGRATION_FINISH || cmd->step == META_MIGRATION_FINISH_CHECKED) {
        migration_finish(a, migration);
        return;
    }
    if (cmd->step == META_MIGRATION_OPEN) {
        migration->phase = META_MIGRATION_LIVE;
    }
    record_put(a, META_DOC_MIGRATION, migration);
}

enum errc apply_migration_put(struct apply *a, const struct meta_migration_put *cmd)
{
    struct meta_migration migration;
    enum errc rc = apply_document_expect(a, cmd->bucket_id, &(struct meta_document){ .kind = META_DOC_MIGRATION }, cmd->if_revision);
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    if (!meta_bucket_is_migrating(&a->bucket->bucket)) {
        apply_outcome(a, META_BUCKET_STATE);
        return ERRC_OK;
    }
    if (cmd->step == META_MIGRATION_EXPECT) {
        return expectations_put(a, cmd);
    }
    rc = cmd->step == META_MIGRATION_FINISH_CHECKED ? expectations_refuse(a) : ERRC_OK;
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    rc = record_get(a, &migration);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (cmd->step == META_MIGRATION_ARRIVED) {
        arrivals_put(a, &migration, cmd);
    } else {
        record_change(a, &migration, cmd);
    }
    return ERRC_OK;
}
