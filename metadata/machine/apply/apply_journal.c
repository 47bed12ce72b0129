/*
 * Changes enter the journal of their bucket. A command notes them where it makes them; they are written with its other effects, if it is
 * decided OK. A bucket without META_DOC_JOURNAL costs one test of a bit.
 */
#include "common/base/assert.h"
#include "metadata/machine/journal_rows.h"

static struct meta_change *note(struct apply *a, enum meta_change_what what, struct slice key)
{
    if ((a->bucket->bucket.documents & META_DOC_BIT(META_DOC_JOURNAL)) == 0) {
        return NULL;
    }
    ASSERT(a->change_count < APPLY_CHANGES_MAX);
    struct meta_change *change = &a->m->changes[a->change_count++];
    *change = (struct meta_change){ .sequence = a->bucket->counts.next_seq++, .what = (uint8_t)what, .key = key };
    return change;
}

void apply_journal_version(struct apply *a, enum meta_change_what what, struct slice key, const struct meta_row *row)
{
    const bool is_of_restore = what >= META_CHANGE_RESTORE_POST && what <= META_CHANGE_RESTORE_EXPIRED;
    struct meta_change *change = note(a, what, key);
    if (change != NULL) {
        change->versioned = a->bucket->bucket.versioning != META_VERSIONING_UNSET;
        change->null_version = row->null_version;
        change->delete_marker = row->delete_marker;
        change->version_seq = meta_row_public_seq(row);
        change->version_nonce = row->nonce;
        change->has_foreign_id = row->foreign_id.len > 0;
        change->foreign_id = row->foreign_id;
        change->size = row->size;
        change->etag = row->etag;
        change->detail = what == META_CHANGE_CLASS || is_of_restore ? row->storage_class : SLICE_EMPTY;
        change->restored_until_ms = row->restored_until_ms;
    }
}

void apply_journal_part(struct apply *a, const struct meta_upload_part *cmd)
{
    struct meta_change *change = note(a, a->origin.way == META_WAY_COPY ? META_CHANGE_PART_COPY : META_CHANGE_PART, cmd->key);
    if (change != NULL) {
        change->part_number = cmd->number;
        change->size = cmd->size;
        change->etag = cmd->etag_md5;
        change->detail = arena_copy(&a->m->arena, slice_of(cmd->upload_id, sizeof(cmd->upload_id)));
    }
}

void apply_journal_abort(struct apply *a, const struct meta_upload_abort *cmd)
{
    struct meta_change *change = note(a, META_CHANGE_ABORT, cmd->key);
    if (change != NULL) {
        change->detail = arena_copy(&a->m->arena, slice_of(cmd->upload_id, sizeof(cmd->upload_id)));
    }
}

enum errc apply_journal_get(struct apply *a, uint64_t bucket, struct meta_journal *ret_journal)
{
    struct key key;
    struct enc *value = machine_scratch(a->m);
    key_table_u64(&key, TABLE_JOURNAL, bucket);
    enum errc rc = apply_get(a, &key, value);
    return rc == ERRC_OK ? journal_head_decode(enc_slice(value), ret_journal, a->e) : rc;
}

void apply_journal_put(struct apply *a, const struct meta_journal *journal)
{
    struct key key;
    struct enc *value = machine_record(a->m);
    key_table_u64(&key, TABLE_JOURNAL, journal->bucket_id);
    journal_head_encode(value, journal);
    if (journal->readers == 0 && journal->trimmed == journal->written) {
        apply_delete(a, &key);
    } else {
        apply_put(a, &key, value);
    }
    a->m->journals_changed = true;
    machine_bucket_slot(a->m, journal->bucket_id)->journal.bucket_id = 0;
}

/* A request that began before its bucket had a reader brings no time, nor does a salvage: the journal has just begun then, or was
 * just rebuilt. */
static void append(struct apply *a, struct meta_journal *journal, struct meta_change *change)
{
    struct key key;
    struct enc *value = machine_record(a->m);
    ASSERT(change->sequence > journal->last);
    change->number = journal->written++;
    change->time_ms = a->leader_ms != 0 ? a->leader_ms : journal->last_ms;
    journal_change_key(&key, journal->bucket_id, change->sequence);
    journal_change_encode(value, change);
    apply_put(a, &key, value);
    journal->bytes += key.len + value->len;
    journal->last = change->sequence;
    journal->last_ms = change->time_ms;
}

enum errc apply_journal_flush(struct apply *a)
{
    struct meta_journal journal;
    if (a->change_count == 0) {
        return ERRC_OK;
    }
    struct meta_journal *kept = &machine_bucket_slot(a->m, a->bucket->bucket.id)->journal;
    journal = *kept;
    journal.bucket = a->bucket->bucket.name;
    enum errc rc = kept->bucket_id == a->bucket->bucket.id ? ERRC_OK : apply_journal_get(a, a->bucket->bucket.id, &journal);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? record_error(a->e, ERRC_CORRUPT, "a bucket: no journal") : rc;
    }
    for (unsigned i = 0; i < a->change_count; i++) {
        struct meta_change *change = &a->m->changes[i];
        change->cause = (uint8_t)a->cause;
        change->principal = a->origin.principal;
        change->address = a->origin.address;
        change->request_id = a->origin.request_id;
        change->host_id = a->origin.host_id;
        append(a, &journal, change);
    }
    apply_journal_put(a, &journal);
    *kept = journal; /* the command is decided: only an error that stops the machine can take it back */
    kept->bucket = SLICE_EMPTY;
    return ERRC_OK;
}

/* Reads may be lost, and changes may not. So reads must not fill a journal up to the limit at which its oldest entries are dropped. */
#define READS_BACKLOG_BYTES_MAX (UINT64_C(64) << 20)

enum errc apply_journal_reads(struct apply *a, const struct meta_journal_reads *cmd)
{
    struct meta_journal journal;
    for (uint32_t i = 0; i < cmd->count; i++) {
        if (cmd->reads[i].what != META_CHANGE_GET && cmd->reads[i].what != META_CHANGE_HEAD) {
            apply_outcome(a, META_INVALID);
            return ERRC_OK;
        }
    }
    enum errc rc = apply_bucket_load(a, cmd->bucket_id);
    if (rc != ERRC_OK || !apply_ok(a) || (a->bucket->bucket.documents & META_DOC_BIT(META_DOC_JOURNAL)) == 0) {
        return rc;
    }
    rc = apply_journal_get(a, cmd->bucket_id, &journal);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? record_error(a->e, ERRC_CORRUPT, "a bucket: no journal") : rc;
    }
    for (uint32_t i = 0; i < cmd->count && journal.bytes < READS_BACKLOG_BYTES_MAX; i++) {
        struct meta_change read = cmd->reads[i];
        read.sequence = a->bucket->counts.next_seq++;
        append(a, &journal, &read);
    }
    apply_journal_put(a, &journal);
    return ERRC_OK;
}

enum errc apply_journal_rebuilt(struct apply *a, const struct meta_bucket *bucket, uint64_t lost_seqs)
{
    struct meta_journal journal;
    if ((bucket->documents & META_DOC_BIT(META_DOC_JOURNAL)) == 0) {
        return ERRC_OK;
    }
    enum errc rc = apply_journal_get(a, bucket->id, &journal);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? record_error(a->e, ERRC_CORRUPT, "a bucket: no journal") : rc;
    }
    append(a, &journal, &(struct meta_change){ .sequence = journal.last + lost_seqs, .what = META_CHANGE_REBUILT, .cause = META_CAUSE_SALVAGE });
    apply_journal_put(a, &journal);
    return ERRC_OK;
}
