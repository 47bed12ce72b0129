/*
 * The versions of one key: the current one in CURRENT, the older ones in NONCURRENT, newest first.
 *
 *                     unset              Enabled               Suspended
 *   push (put,        current (null)     current -> older      null version dropped wherever it stands;
 *   delete marker)    dropped                                  another current -> older; new one is null
 *   remove current    row gone           newest older one becomes current
 *   remove older      -                  row gone; current record forgets the null version if it was that
 *   insert            -                  older than the current one, from a lost history or another bucket: by its time
 *   import            replaces an import at its place, below every version that was written here
 *
 * A key has rows in NONCURRENT only while it has one in CURRENT, whose seq is the greatest.
 */
#include "common/base/assert.h"
#include "common/base/level.h"
#include "metadata/machine/apply/apply_tier.h"
#include "metadata/machine/migration_rows.h"
#include "metadata/machine/pack_queue.h"

#define REPLICA_STRIDE (UINT64_C(1) << 16) /* between versions of a key that replicas may come between */
#define REPLICA_STEPS 4096                 /* one that does leaves all but this part of the gap to those that follow it */
#define VERSION_SEQ_MIN (UINT64_C(1) << 32)  /* of a new version, from level 11 on: the numbers below are for older replicas */

enum errc stack_load(struct apply *a, struct slice key, struct stack *ret_stack)
{
    return stack_load_in(a, a->bucket->bucket.id, key, ret_stack);
}

enum errc stack_load_in(struct apply *a, uint64_t bucket, struct slice key, struct stack *ret_stack)
{
    struct key at;
    struct enc *value = machine_scratch(a->m);
    *ret_stack = (struct stack){ .bucket = bucket, .key = key };
    key_object(&at, TABLE_CURRENT, bucket, key);
    enum errc rc = apply_get(a, &at, value);
    if (rc == ERRC_NOT_FOUND) {
        return ERRC_OK;
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = record_current_decode(enc_slice(value), &ret_stack->current);
    ret_stack->exists = rc == ERRC_OK;
    return rc == ERRC_OK ? ERRC_OK : record_error(a->e, rc, "a current version");
}

static void count_version(struct apply *a, const struct meta_row *row, bool add)
{
    struct bucket_counts *counts = &a->bucket->counts;
    struct meta_status *status = &a->m->counters.status;
    if (row->size == 0) {
        a->limit_changes[row->delete_marker ? META_LIMIT_MARKERS : META_LIMIT_EMPTY_VERSIONS] += add ? 1 : -1;
    }
    if (add) {
        counts->versions++;
        counts->bytes += row->size;
        status->versions++;
        status->bytes += row->size;
    } else {
        counts->versions--;
        counts->bytes -= row->size;
        status->versions--;
        status->bytes -= row->size;
    }
}

/* A row comes to or leaves CURRENT. */
static void count_object(struct apply *a, const struct meta_row *row, bool add)
{
    if (row->delete_marker) {
        return;
    }
    a->bucket->counts.objects += add ? 1 : UINT64_MAX;
    a->m->counters.status.objects += add ? 1 : UINT64_MAX;
}

/* LOCKED where a lock stands against it. Every path that drops a version comes here. */
static enum errc attributes_drop(struct apply *a, struct slice object_key, const struct meta_row *row)
{
    struct meta_attributes attributes;
    enum errc rc = apply_attributes_get(a, object_key, row, &attributes);
    if (rc == ERRC_OK) {
        apply_lock_removal_check(a, &attributes);
        apply_attributes_delete(a, object_key, row->seq);
    }
    return rc;
}

static void alias_key(const struct apply *a, struct slice object_key, const struct meta_row *row, struct key *ret_key)
{
    key_alias(ret_key, a->bucket->bucket.id, object_key, row->is_salvaged ? 0 : meta_row_public_seq(row), row->nonce);
}

void stack_alias_put(struct apply *a, const struct stack *stack, const struct meta_row *row)
{
    struct key key;
    struct enc *value = machine_record(a->m);
    alias_key(a, stack->key, row, &key);
    record_alias_encode(value, row->seq);
    apply_put(a, &key, value);
}

/* Drops what a version holds besides its row. */
static enum errc version_drop(struct apply *a, struct slice object_key, const struct meta_row *row)
{
    struct key key;
    const struct meta_version_ref version = migration_ref_of(row);
    apply_trace_removal(a, object_key, &version);
    apply_removal_note(a, object_key, row->nonce, row->null_version);
    count_version(a, row, false);
    apply_lag_count(a, row, false);
    if (meta_row_has_alias(row)) {
        alias_key(a, object_key, row, &key);
        apply_delete(a, &key);
    }
    enum errc rc = apply_replication_removal_check(a, row);
    rc = rc == ERRC_OK && row->has_attributes ? attributes_drop(a, object_key, row) : rc;
    if (rc == ERRC_OK && row->is_tiered) {
        rc = apply_tier_leave(a, object_key, row);
    }
    if (rc != ERRC_OK || !apply_ok(a) || row->delete_marker) {
        return rc;
    }
    struct enc *value = machine_scratch(a->m);
    struct body_record body;
    key_version(&key, TABLE_BODY, a->bucket->bucket.id, object_key, row->seq);
    rc = apply_body_get(a, &key, value, &body);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? record_error(a->e, ERRC_CORRUPT, "a version: no body") : rc;
    }
    if (gc_body_outlives(&body)) {
        gc_leave_body(a, object_key, row->seq);
        return ERRC_OK;
    }
    apply_delete(a, &key);
    if (body.data_kind == META_DATA_INLINE) {
        key_version(&key, TABLE_INLINE, a->bucket->bucket.id, object_key, row->seq);
        apply_delete(a, &key);
        pack_queue_remove(a, a->bucket->bucket.id, object_key, row->seq, row->size);
        return ERRC_OK;
    }
    struct dec refs = dec_of(body.refs);
    return extent_drop(a, &refs, body.ref_count, DROP_DELETED);
}

static enum errc noncurrent_get(struct apply *a, const struct stack *stack, uint64_t seq, struct meta_row *ret_row)
{
    struct key key;
    struct enc *value = machine_scratch(a->m);
    key_version(&key, TABLE_NONCURRENT, stack->bucket, stack->key, seq);
    enum errc rc = apply_get(a, &key, value);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = record_row_decode(enc_slice(value), ret_row);
    return rc == ERRC_OK ? ERRC_OK : record_error(a->e, rc, "an older version");
}

static void noncurrent_put(struct apply *a, struct slice object_key, const struct meta_row *row)
{
    struct key key;
    struct enc *value = machine_scratch(a->m);
    key_version(&key, TABLE_NONCURRENT, a->bucket->bucket.id, object_key, row->seq);
    record_row_encode(value, row);
    apply_put(a, &key, value);
}

static enum errc noncurrent_remove(struct apply *a, struct slice object_key, const struct meta_row *row)
{
    struct key key;
    key_version(&key, TABLE_NONCURRENT, a->bucket->bucket.id, object_key, row->seq);
    apply_delete(a, &key);
    return version_drop(a, object_key, row);
}

static void current_put(struct apply *a, struct slice object_key, const struct current_record *current)
{
    struct key key;
    struct enc *value = machine_scratch(a->m);
    key_object(&key, TABLE_CURRENT, a->bucket->bucket.id, object_key);
    record_current_encode(value, current);
    apply_put(a, &key, value);
}

/* Takes the current version out of CURRENT: to NONCURRENT, or away if a null version comes in its place. */
static enum errc current_displace(struct apply *a, struct stack *stack, bool null_comes, uint64_t *ret_null_seq)
{
    const struct meta_row *row = &stack->current.row;
    count_object(a, row, false);
    if (null_comes && row->null_version) {
        *ret_null_seq = stack->current.null_seq;
        return version_drop(a, stack->key, row);
    }
    noncurrent_put(a, stack->key, row);
    *ret_null_seq = row->null_version ? row->seq : stack->current.null_seq;
    return ERRC_OK;
}

static enum errc null_drop(struct apply *a, struct stack *stack, uint64_t null_seq)
{
    struct meta_row old;
    enum errc rc = noncurrent_get(a, stack, null_seq, &old);
    if (rc == ERRC_NOT_FOUND) {
        return record_error(a->e, ERRC_CORRUPT, "a null version");
    }
    return rc == ERRC_OK ? noncurrent_remove(a, stack->key, &old) : rc;
}

/* Leaves room for replicas that are older than the new version. */
static void stride(struct apply *a, const struct stack *stack)
{
    uint64_t *next = &a->bucket->counts.next_seq, least = stack->current.row.seq + REPLICA_STRIDE;
    *next = *next > least ? *next : least;
}

/* The row has a seq above all others of its key. */
static enum errc current_add(struct apply *a, struct stack *stack, const struct meta_row *row)
{
    uint64_t null_seq = 0;
    if (stack->exists) {
        enum errc rc = current_displace(a, stack, row->null_version, &null_seq);
        if (rc == ERRC_OK && row->null_version && null_seq != 0) {
            rc = null_drop(a, stack, null_seq);
            null_seq = 0;
        }
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    struct current_record current = { *row, null_seq };
    current_put(a, stack->key, &current);
    count_version(a, row, true);
    count_object(a, row, true);
    return ERRC_OK;
}

static enum errc push(struct apply *a, struct stack *stack, struct meta_row *row)
{
    if (a->bucket->counts.next_seq < VERSION_SEQ_MIN && machine_level(a->m) >= LEVEL_RECOVERY) {
        a->bucket->counts.next_seq = VERSION_SEQ_MIN;
    }
    row->seq = a->bucket->counts.next_seq++;
    if (a->m->history.lead_count > 0 && !meta_row_has_foreign_time(row) && row->mtime_ms > a->m->counters.written_ms) {
        a->m->counters.written_ms = row->mtime_ms;
    }
    if (row->null_version) { /* it replaces that of a migration's source, too */
        apply_trace_removal(a, stack->key, &(struct meta_version_ref){ .null_version = true });
    }
    return current_add(a, stack, row);
}

/* Where versions go elsewhere or come from there, their times alone must tell their order. */
enum errc stack_push(struct apply *a, struct stack *stack, struct meta_row *row)
{
    /* No client could name such a key. Jobs, and uploads that began before the setting, may still bring one. */
    if ((a->bucket->bucket.documents & META_DOC_BIT(META_DOC_TRIMS_SLASHES)) != 0 && slice_starts(stack->key, slice_str("/")) &&
        a->cause != META_CAUSE_SALVAGE) {
        apply_outcome(a, META_BUCKET_STATE);
        return ERRC_OK;
    }
    const struct meta_row *current = &stack->current.row;
    bool is_replicated = (a->bucket->bucket.documents & META_DOC_BIT(META_DOC_REPLICATION_PLAN)) != 0 || current->replication.alias != 0;
    uint64_t least_ms = stack->exists && !current->is_imported ? current->mtime_ms + is_replicated : 0;
    row->null_version = a->bucket->bucket.versioning != META_VERSIONING_ENABLED;
    row->mtime_ms = row->mtime_ms > least_ms ? row->mtime_ms : least_ms;
    if (is_replicated && !row->null_version) {
        stride(a, stack);
    }
    return push(a, stack, row);
}

/* Two neighbours of a key, without a version between them; below all: seq and time 0. */
struct gap {
    uint64_t below_seq, below_ms, above_seq, above_ms;
};

/* Where a version of this time belongs. Where the seqs there follow one another directly: the next ones below. */
static enum errc gap_find(struct apply *a, const struct stack *stack, const struct meta_row *row, struct gap *ret_gap)
{
    struct kv *kv = a->m->kv;
    struct key first, end;
    enum errc rc = ERRC_OK;
    bool found = false;
    struct gap gap = { .above_seq = stack->current.row.seq, .above_ms = stack->current.row.mtime_ms };
    key_version(&first, TABLE_NONCURRENT, a->bucket->bucket.id, stack->key, gap.above_seq);
    key_object_after(&end, TABLE_NONCURRENT, a->bucket->bucket.id, stack->key);
    struct kv_iterator *it = kv->vt->iterate(kv, key_slice(&first), key_slice(&end));
    for (kv->vt->iterator_seek(it, key_slice(&first)); rc == ERRC_OK && !found && kv->vt->iterator_valid(it); kv->vt->iterator_next(it)) {
        struct meta_row there = { .seq = 0 };
        rc = record_row_decode(kv->vt->iterator_value(it), &there);
        found = rc == ERRC_OK && !apply_row_is_later(a, &there, row) && gap.above_seq - there.seq > 1;
        if (found) {
            gap.below_seq = there.seq;
            gap.below_ms = there.is_imported ? 0 : there.mtime_ms;
        } else {
            gap.above_seq = there.seq;
            gap.above_ms = there.mtime_ms;
        }
    }
    rc = rc == ERRC_OK ? kv->vt->iterator_error(it, a->e) : record_error(a->e, rc, "an older version");
    kv->vt->iterator_destroy(it);
    *ret_gap = gap;
    return rc;
}

/* As far up in the gap as in time, so that others that come back later find room on both sides, in whichever order. */
static uint64_t gap_seq(const struct gap *gap, uint64_t mtime_ms)
{
    if (gap->above_ms <= mtime_ms) { /* the right place had no room */
        return gap->below_seq + 1;
    }
    uint64_t seqs_each_ms = (gap->above_seq - gap->below_seq) / (gap->above_ms - gap->below_ms + 1);
    return gap->below_seq + 1 + seqs_each_ms * (mtime_ms - gap->below_ms);
}

/* The first from `seq` on whose body does not wait for its last reader (gc_leave_body); `end`: none. */
static enum errc seq_free(struct apply *a, const struct stack *stack, uint64_t seq, uint64_t end, uint64_t *ret_seq)
{
    struct enc *value = machine_scratch(a->m);
    enum errc rc = ERRC_OK;
    for (; seq < end; seq++) {
        struct key body;
        key_version(&body, TABLE_BODY, a->bucket->bucket.id, stack->key, seq);
        rc = apply_get(a, &body, value);
        if (rc != ERRC_OK) {
            break;
        }
    }
    *ret_seq = seq;
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

static uint64_t replica_seq(const struct apply *a, const struct gap *gap)
{
    const uint64_t step = (gap->above_seq - gap->below_seq) / REPLICA_STEPS;
    /* A key's new oldest version leaves most of the room below it: a replica that finds none there is refused. */
    if (gap->below_seq == 0 && step >= REPLICA_STEPS && machine_level(a->m) >= LEVEL_RECOVERY) {
        return gap->above_seq - step;
    }
    return gap->below_seq + 1 + step;
}

static uint64_t inserted_seq(const struct apply *a, struct gap gap, const struct meta_row *row)
{
    if (row->is_imported) {
        const uint64_t place = meta_row_place(row);
        return place > gap.below_seq && place < gap.above_seq ? place : replica_seq(a, &gap);
    }
    if (meta_bucket_is_migrating(&a->bucket->bucket) && gap.below_seq < META_IMPORT_PLACE_END && gap.above_seq > META_IMPORT_PLACE_END) {
        gap.below_seq = META_IMPORT_PLACE_END; /* a salvaged version stays above the imports that are yet to come */
    }
    return a->replica != NULL ? replica_seq(a, &gap) : gap_seq(&gap, row->mtime_ms);
}

enum errc stack_insert(struct apply *a, struct stack *stack, struct meta_row *row)
{
    struct gap gap;
    ASSERT(stack->exists && apply_row_is_later(a, &stack->current.row, row));
    enum errc rc = gap_find(a, stack, row, &gap);
    if (rc == ERRC_OK) {
        rc = seq_free(a, stack, inserted_seq(a, gap, row), gap.above_seq, &row->seq);
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    if (row->seq >= gap.above_seq) {
        apply_outcome(a, META_PRECONDITION);
        return ERRC_OK;
    }
    row->null_version = row->null_version && (a->replica != NULL || row->is_imported);
    noncurrent_put(a, stack->key, row);
    count_version(a, row, true);
    return ERRC_OK;
}

/* Of a null version that has come below the current one. */
static enum errc null_replace(struct apply *a, struct stack *stack, uint64_t seq)
{
    enum errc rc = stack->current.null_seq != 0 ? null_drop(a, stack, stack->current.null_seq) : ERRC_OK;
    stack->current.null_seq = seq;
    current_put(a, stack->key, &stack->current);
    return rc;
}

/* Moves *seq up to the first that neither a version has, nor a body that waits for its last reader. */
static enum errc place_find(struct apply *a, const struct stack *stack, uint64_t *seq)
{
    for (;; ++*seq) {
        struct key key;
        if (stack->exists && *seq == stack->current.row.seq) {
            continue;
        }
        key_version(&key, TABLE_BODY, stack->bucket, stack->key, *seq);
        enum errc rc = apply_get(a, &key, machine_record(a->m));
        if (rc == ERRC_NOT_FOUND && stack->exists) {
            key_version(&key, TABLE_NONCURRENT, stack->bucket, stack->key, *seq);
            rc = apply_get(a, &key, machine_record(a->m));
        }
        if (rc != ERRC_OK) {
            return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
        }
    }
}

static enum errc place_take(struct apply *a, struct stack *stack, struct meta_row *row)
{
    const struct meta_row *current = &stack->current.row;
    row->seq = meta_row_place(row);
    if (stack->exists && row->null_version && current->null_version && row->seq < current->seq) {
        row->seq = current->seq;
    }
    const enum errc rc = place_find(a, stack, &row->seq);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (!stack->exists || row->seq > current->seq) {
        return current_add(a, stack, row);
    }
    noncurrent_put(a, stack->key, row);
    count_version(a, row, true);
    return row->null_version ? null_replace(a, stack, row->seq) : ERRC_OK;
}

enum errc stack_import(struct apply *a, struct stack *stack, struct meta_row *row)
{
    if (!meta_bucket_is_migrating(&a->bucket->bucket)) { /* a salvage: other versions may have any seq */
        return stack_place(a, stack, row);
    }
    const enum errc rc = place_take(a, stack, row);
    if (meta_row_has_alias(row)) {
        stack_alias_put(a, stack, row);
    }
    return rc;
}

enum errc stack_place(struct apply *a, struct stack *stack, struct meta_row *row)
{
    enum errc rc;
    /* Imports come in any order, and each needs its place. A standby may get a key's newer versions before any import. */
    const bool expects_imports = row->is_imported || (a->bucket->bucket.documents & META_DOC_BIT(META_DOC_MIGRATED)) != 0;
    if (expects_imports && a->bucket->counts.next_seq < SEQ_ABOVE_IMPORTS) {
        a->bucket->counts.next_seq += SEQ_ABOVE_IMPORTS; /* added, so that a rebuilt bucket does not repeat its lost numbers */
    }
    if (stack->exists && apply_row_is_later(a, &stack->current.row, row)) {
        rc = stack_insert(a, stack, row);
        rc = rc == ERRC_OK && apply_ok(a) && row->null_version ? null_replace(a, stack, row->seq) : rc;
    } else if (row->is_imported && meta_row_place(row) > stack->current.row.seq && meta_row_place(row) < META_IMPORT_PLACE_END) {
        rc = place_take(a, stack, row);
    } else {
        if (a->bucket->bucket.versioning != META_VERSIONING_UNSET) {
            stride(a, stack);
        }
        rc = push(a, stack, row);
    }
    if (meta_row_has_alias(row)) {
        stack_alias_put(a, stack, row);
    }
    return rc;
}

/* The newest older version becomes current, or the key ends. One seek, behind the rows of those that went this way before: whoever
 * deletes a million versions one by one, newest first, would walk over all that are gone each time. */
static enum errc promote(struct apply *a, struct stack *stack)
{
    struct kv *kv = a->m->kv;
    struct key first, end;
    key_version(&first, TABLE_NONCURRENT, a->bucket->bucket.id, stack->key, stack->current.row.seq);
    key_object_after(&end, TABLE_NONCURRENT, a->bucket->bucket.id, stack->key);
    struct kv_iterator *it = kv->vt->iterate(kv, key_slice(&first), key_slice(&end));
    kv->vt->iterator_seek(it, key_slice(&first));
    enum errc rc;
    if (kv->vt->iterator_valid(it)) {
        struct current_record current = { .null_seq = stack->current.null_seq };
        rc = record_row_decode(kv->vt->iterator_value(it), &current.row);
        if (rc == ERRC_OK) {
            struct slice key = kv->vt->iterator_key(it);
            kv->vt->batch_delete(a->m->batch, key);
            if (current.row.null_version) {
                current.null_seq = 0;
            }
            current_put(a, stack->key, &current);
            count_object(a, &current.row, true);
        } else {
            rc = record_error(a->e, rc, "an older version");
        }
    } else {
        rc = kv->vt->iterator_error(it, a->e);
        if (rc == ERRC_OK) {
            key_object(&first, TABLE_CURRENT, a->bucket->bucket.id, stack->key);
            apply_delete(a, &first);
        }
    }
    kv->vt->iterator_destroy(it);
    return rc;
}

enum errc stack_remove_current(struct apply *a, struct stack *stack)
{
    ASSERT(stack->exists);
    apply_journal_version(a, META_CHANGE_DELETE, stack->key, &stack->current.row);
    count_object(a, &stack->current.row, false);
    enum errc rc = version_drop(a, stack->key, &stack->current.row);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (a->bucket->bucket.versioning != META_VERSIONING_UNSET) {
        return promote(a, stack);
    }
    struct key key;
    key_object(&key, TABLE_CURRENT, a->bucket->bucket.id, stack->key);
    apply_delete(a, &key);
    return ERRC_OK;
}

static enum errc alias_get(struct apply *a, const struct stack *stack, const struct meta_version_ref *ref, uint64_t *ret_seq)
{
    struct key key;
    struct enc *value = machine_record(a->m);
    key_alias(&key, stack->bucket, stack->key, ref->seq, ref->nonce);
    enum errc rc = apply_get(a, &key, value);
    if (rc == ERRC_NOT_FOUND) { /* a salvaged version is found by its nonce alone */
        key_alias(&key, stack->bucket, stack->key, 0, ref->nonce);
        rc = apply_get(a, &key, value);
    }
    return rc == ERRC_OK && record_alias_decode(enc_slice(value), ret_seq) != ERRC_OK ? record_error(a->e, ERRC_CORRUPT, "an alias") : rc;
}

enum errc stack_find(struct apply *a, const struct stack *stack, const struct meta_version_ref *ref, bool *ret_found,
                     struct meta_row *ret_row)
{
    *ret_found = stack->exists && meta_row_is(&stack->current.row, ref);
    if (!stack->exists || *ret_found) {
        *ret_row = stack->current.row;
        return ERRC_OK;
    }
    uint64_t seq = ref->null_version ? stack->current.null_seq : ref->seq;
    enum errc rc = seq == 0 ? ERRC_NOT_FOUND : noncurrent_get(a, stack, seq, ret_row);
    *ret_found = rc == ERRC_OK && meta_row_is(ret_row, ref);
    if (!*ret_found && !ref->null_version && (rc == ERRC_OK || rc == ERRC_NOT_FOUND)) {
        rc = alias_get(a, stack, ref, &seq);
        rc = rc == ERRC_OK ? noncurrent_get(a, stack, seq, ret_row) : rc;
        *ret_found = rc == ERRC_OK;
    }
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

static bool written_together(const struct meta_row *a, const struct meta_row *b)
{
    return a->mtime_ms == b->mtime_ms && a->nonce == b->nonce;
}

enum errc stack_holds(struct apply *a, const struct stack *stack, const struct meta_row *row, bool by_time, bool *ret_found)
{
    struct kv *kv = a->m->kv;
    struct key first, end;
    *ret_found = stack->exists && written_together(&stack->current.row, row);
    if (!stack->exists || *ret_found || stack->current.row.mtime_ms < row->mtime_ms) {
        return ERRC_OK;
    }
    key_version(&first, TABLE_NONCURRENT, a->bucket->bucket.id, stack->key, stack->current.row.seq);
    key_object_after(&end, TABLE_NONCURRENT, a->bucket->bucket.id, stack->key);
    struct kv_iterator *it = kv->vt->iterate(kv, key_slice(&first), key_slice(&end));
    enum errc rc = ERRC_OK;
    bool older = false;
    for (kv->vt->iterator_seek(it, key_slice(&first)); !older && !*ret_found && kv->vt->iterator_valid(it); kv->vt->iterator_next(it)) {
        struct meta_row there;
        rc = record_row_decode(kv->vt->iterator_value(it), &there);
        if (rc != ERRC_OK) {
            rc = record_error(a->e, rc, "an older version");
            break;
        }
        *ret_found = written_together(&there, row);
        older = by_time && there.mtime_ms < row->mtime_ms;
    }
    rc = rc == ERRC_OK ? kv->vt->iterator_error(it, a->e) : rc;
    kv->vt->iterator_destroy(it);
    return rc;
}

enum errc stack_find_seq(struct apply *a, const struct stack *stack, uint64_t seq, bool *ret_found)
{
    struct meta_row row;
    enum errc rc = noncurrent_get(a, stack, seq, &row);
    *ret_found = rc == ERRC_OK;
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

enum errc stack_has_newer(struct apply *a, const struct stack *stack, uint64_t seq, uint32_t least, bool *ret_has)
{
    struct kv *kv = a->m->kv;
    struct key first, end;
    uint32_t count = 0;
    key_version(&first, TABLE_NONCURRENT, a->bucket->bucket.id, stack->key, stack->current.row.seq);
    key_version(&end, TABLE_NONCURRENT, a->bucket->bucket.id, stack->key, seq);
    struct kv_iterator *it = kv->vt->iterate(kv, key_slice(&first), key_slice(&end));
    for (kv->vt->iterator_seek(it, key_slice(&first)); count < least && kv->vt->iterator_valid(it); kv->vt->iterator_next(it)) {
        count++;
    }
    enum errc rc = count < least ? kv->vt->iterator_error(it, a->e) : ERRC_OK;
    kv->vt->iterator_destroy(it);
    *ret_has = count == least;
    return rc;
}

void stack_row_put(struct apply *a, struct stack *stack, const struct meta_row *row)
{
    if (row->seq == stack->current.row.seq) {
        stack->current.row = *row;
        current_put(a, stack->key, &stack->current);
        return;
    }
    noncurrent_put(a, stack->key, row);
}

enum errc stack_remove_version(struct apply *a, struct stack *stack, const struct meta_version_ref *ref,
                               bool *ret_found, struct meta_row *ret_row)
{
    enum errc rc = stack_find(a, stack, ref, ret_found, ret_row);
    if (rc != ERRC_OK || !*ret_found) {
        return rc;
    }
    if (ret_row->seq == stack->current.row.seq) {
        return stack_remove_current(a, stack);
    }
    apply_journal_version(a, META_CHANGE_DELETE, stack->key, ret_row);
    rc = noncurrent_remove(a, stack->key, ret_row);
    if (rc == ERRC_OK && ret_row->seq == stack->current.null_seq) {
        stack->current.null_seq = 0;
        current_put(a, stack->key, &stack->current);
    }
    return rc;
}

static bool match(const struct meta_conditions *conditions, const struct meta_row *row)
{
    struct slice etag = conditions->if_match;
    if (etag.len > 0 && !slice_equal_str(etag, "*") && !slice_equal(etag, row->etag)) {
        return false;
    }
    if (conditions->has_size && conditions->size != row->size) {
        return false;
    }
    return !conditions->has_mtime || conditions->mtime_s == row->mtime_ms / 1000;
}

static void conditions_check(struct apply *a, const struct stack *stack, const struct meta_conditions *conditions)
{
    const struct meta_row *row = &stack->current.row;
    bool object = stack->exists && !row->delete_marker;
    if (conditions->if_match.len > 0 || conditions->has_size || conditions->has_mtime) {
        if (!object) {
            apply_outcome(a, META_NO_KEY);
            if (stack->exists) {
                apply_version_result(a, row);
                a->result.delete_marker = true;
            }
            return;
        }
        if (!match(conditions, row)) {
            apply_outcome(a, META_PRECONDITION);
            return;
        }
    }
    if (conditions->if_none_match.len > 0 && object &&
        (slice_equal_str(conditions->if_none_match, "*") || slice_equal(conditions->if_none_match, row->etag))) {
        apply_outcome(a, META_PRECONDITION);
    }
}

enum errc stack_check(struct apply *a, const struct stack *stack, const struct meta_conditions *conditions)
{
    const struct meta_source_object *source = &a->command->source;
    bool is_final;
    if (conditions->if_match.len == 0 && conditions->if_none_match.len == 0 && !conditions->has_size && !conditions->has_mtime) {
        return ERRC_OK;
    }
    const enum errc rc = apply_migration_is_final(a, stack, &is_final);
    if (is_final) {
        conditions_check(a, stack, conditions);
    } else if (source->given) {
        const struct meta_row row = { .etag = source->etag, .size = source->size, .mtime_ms = source->mtime_ms };
        conditions_check(a, &(struct stack){ .exists = source->exists, .current.row = row }, conditions);
    } else {
        apply_outcome(a, META_NOT_ARRIVED);
    }
    return rc;
}
