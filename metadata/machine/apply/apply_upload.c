/*
 * Multipart uploads: create, part, abort. Complete: apply_complete.c.
 *
 * The record in UPLOAD is what complete and abort compare and set: whoever removes it has decided. Parts
 * left behind then are worked off by a gc item.
 */
#include "common/base/assert.h"
#include "common/base/bytes.h"
#include "common/base/level.h"
#include "metadata/machine/machine_state.h"

enum errc apply_upload_create(struct apply *a, const struct meta_upload_create *cmd)
{
    struct key key;
    enum errc rc = apply_bucket_load(a, cmd->bucket_id);
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    if (cmd->key.len == 0) {
        apply_outcome(a, META_INVALID);
        return ERRC_OK;
    }
    apply_lock_new_check(a, &cmd->attributes);
    if (!apply_ok(a)) {
        return ERRC_OK;
    }
    uint64_t seq = a->bucket->counts.next_seq++;
    struct meta_upload upload = {
        .key = cmd->key,
        .initiated_ms = cmd->initiated_ms,
        .row = cmd->row,
        .headers = cmd->headers,
        .user_metadata = cmd->user_metadata,
        .attributes = cmd->attributes,
    };
    upload.row.has_attributes = meta_attributes_any(&cmd->attributes);
    upload.row.is_imported = a->import != NULL;
    upload.row.size = 0; /* of its parts; no gateway ever said another */
    a->guard = QUOTA_GUARD_WRITE;
    store_be64(upload.upload_id, seq);
    memcpy(upload.upload_id + 8, cmd->nonce, sizeof(cmd->nonce));
    key_upload(&key, cmd->bucket_id, cmd->key, upload.upload_id);
    struct enc *record = machine_record(a->m);
    record_upload_encode(record, &upload);
    apply_put(a, &key, record);
    a->bucket->counts.uploads++;
    a->m->counters.status.uploads++;
    a->result.seq = seq;
    memcpy(a->result.upload_id, upload.upload_id, sizeof(upload.upload_id));
    return ERRC_OK;
}

/* Sets NO_UPLOAD unless the record is there. Borrows scratch. */
static enum errc upload_get(struct apply *a, uint64_t bucket, struct slice object_key, const uint8_t upload_id[16],
                            struct meta_upload *ret_upload)
{
    struct key key;
    struct enc *value = machine_scratch(a->m);
    key_upload(&key, bucket, object_key, upload_id);
    enum errc rc = apply_get(a, &key, value);
    if (rc == ERRC_NOT_FOUND) {
        apply_outcome(a, META_NO_UPLOAD);
        return ERRC_OK;
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = record_upload_decode(enc_slice(value), ret_upload);
    return rc == ERRC_OK ? ERRC_OK : record_error(a->e, rc, "an upload");
}

/* Drops the part that has the number now, or counts a new one. */
static enum errc part_replace(struct apply *a, const struct key *key, uint64_t *ret_dropped_bytes)
{
    struct part_record old;
    struct enc *value = machine_scratch(a->m);
    *ret_dropped_bytes = 0;
    enum errc rc = apply_get(a, key, value);
    if (rc == ERRC_NOT_FOUND && machine_level(a->m) >= LEVEL_TENANTS) {
        a->bucket->counts.parts++;
    }
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    rc = record_part_decode(enc_slice(value), &old);
    if (rc != ERRC_OK) {
        return record_error(a->e, rc, "a part");
    }
    *ret_dropped_bytes = old.part.size;
    return gc_drop_part(a, &old);
}

static enum errc parts_sum(struct apply *a, const struct meta_upload *upload, uint64_t *ret_bytes, uint64_t *ret_parts)
{
    struct kv *kv = a->m->kv;
    struct key first, end;
    key_of_upload(&first, TABLE_PART, a->bucket->bucket.id, upload->upload_id);
    end = first;
    key_successor(&end);
    struct kv_iterator *it = kv->vt->iterate(kv, key_slice(&first), key_slice(&end));
    enum errc rc = ERRC_OK;
    for (kv->vt->iterator_seek(it, key_slice(&first)); rc == ERRC_OK && kv->vt->iterator_valid(it); kv->vt->iterator_next(it)) {
        struct part_record part = { .ref_count = 0 };
        rc = record_part_decode(kv->vt->iterator_value(it), &part);
        *ret_bytes += part.part.size;
        ++*ret_parts;
    }
    rc = rc == ERRC_OK ? kv->vt->iterator_error(it, a->e) : record_error(a->e, rc, "a part");
    kv->vt->iterator_destroy(it);
    return rc;
}

/* Parts count for quotas. An upload that has none counted may have some from before level 5: they come in with this one. */
static enum errc parts_count(struct apply *a, struct meta_upload *upload, uint64_t added_bytes, uint64_t dropped_bytes)
{
    struct key key;
    uint64_t before = upload->row.size, parts = 0;
    enum errc rc = before == 0 ? parts_sum(a, upload, &upload->row.size, &parts) : ERRC_OK;
    upload->row.size += added_bytes - dropped_bytes;
    a->bucket->counts.part_bytes += upload->row.size - before;
    struct enc *record = machine_record(a->m);
    key_upload(&key, a->bucket->bucket.id, upload->key, upload->upload_id);
    record_upload_encode(record, upload);
    apply_put(a, &key, record);
    return rc;
}

void apply_upload_uncount(struct apply *a, const struct meta_upload *upload, uint64_t parts)
{
    a->bucket->counts.uploads--;
    a->m->counters.status.uploads--;
    a->bucket->counts.part_bytes -= upload->row.size;
    a->bucket->counts.parts -= parts < a->bucket->counts.parts ? parts : a->bucket->counts.parts;
}

static enum errc part_data_use(struct apply *a, const struct meta_upload_part *cmd)
{
    struct extent_use use = {
        .session = cmd->session,
        .map_revision = cmd->map_revision,
        .extent_count = cmd->extent_count,
        .extents = cmd->extents,
        .ref_count = cmd->ref_count,
        .refs = cmd->refs,
        .size = cmd->size,
    };
    if (cmd->ref_count > 0) {
        return extent_use(a, &use);
    }
    if (cmd->inline_bytes.len != cmd->size || cmd->extent_count > 0) {
        apply_outcome(a, META_INVALID);
    }
    return ERRC_OK;
}

/* STALE when the part id has a manifest: the same command sent twice must not share one. */
static enum errc part_id_check(struct apply *a, const struct key *manifest_key)
{
    enum errc rc = apply_get(a, manifest_key, machine_scratch(a->m));
    if (rc == ERRC_OK) {
        apply_outcome(a, META_STALE);
    }
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

static void part_put(struct apply *a, const struct meta_upload_part *cmd, const struct key *key,
                     const struct key *manifest_key)
{
    ASSERT(cmd->ref_count == 0 || cmd->inline_bytes.len == 0); /* a reader takes the one or the other */
    struct enc *refs = machine_scratch(a->m);
    record_refs_encode(refs, cmd->ref_count, cmd->refs);
    struct manifest_record manifest = {
        .size = cmd->size,
        .inline_bytes = cmd->inline_bytes,
        .ref_count = cmd->ref_count,
        .refs = enc_slice(refs),
    };
    struct part_record part = {
        .part = { cmd->number, cmd->size, cmd->mtime_ms, cmd->etag_md5, cmd->checksum },
        .ref_count = cmd->ref_count,
    };
    memcpy(part.part_id, cmd->part_id, sizeof(part.part_id));
    struct enc *record = machine_record(a->m);
    record_manifest_encode(record, &manifest);
    apply_put(a, manifest_key, record);
    record_part_encode(record, &part);
    apply_put(a, key, record);
}

enum errc apply_upload_part(struct apply *a, const struct meta_upload_part *cmd)
{
    struct key key, manifest_key;
    struct meta_upload upload;
    uint64_t dropped_bytes;
    a->guard = QUOTA_GUARD_WRITE;
    if (cmd->number < 1 || cmd->number > PARTS_MAX || (cmd->ref_count > 0 && cmd->inline_bytes.len > 0)) {
        apply_outcome(a, META_INVALID);
        return ERRC_OK;
    }
    enum errc rc = apply_bucket_load(a, cmd->bucket_id);
    if (rc == ERRC_OK && apply_ok(a)) {
        rc = upload_get(a, cmd->bucket_id, cmd->key, cmd->upload_id, &upload);
    }
    key_table_raw(&manifest_key, TABLE_MANIFEST, cmd->part_id, sizeof(cmd->part_id));
    if (rc == ERRC_OK && apply_ok(a)) {
        rc = part_id_check(a, &manifest_key);
    }
    if (rc == ERRC_OK && apply_ok(a)) {
        rc = part_data_use(a, cmd);
    }
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    key_of_upload(&key, TABLE_PART, cmd->bucket_id, cmd->upload_id);
    key_u16(&key, cmd->number);
    rc = part_replace(a, &key, &dropped_bytes);
    if (rc == ERRC_OK && machine_level(a->m) >= META_QUOTA_LEVEL) {
        rc = parts_count(a, &upload, cmd->size, dropped_bytes);
    }
    if (rc == ERRC_OK) {
        part_put(a, cmd, &key, &manifest_key);
        apply_journal_part(a, cmd);
        a->result.mtime_ms = cmd->mtime_ms;
        a->result.checksum = cmd->checksum;
    }
    return rc;
}

enum errc apply_upload_abort(struct apply *a, const struct meta_upload_abort *cmd)
{
    struct key key;
    struct meta_upload upload;
    enum errc rc = apply_bucket_load(a, cmd->bucket_id);
    if (rc == ERRC_OK && apply_ok(a)) {
        rc = upload_get(a, cmd->bucket_id, cmd->key, cmd->upload_id, &upload);
    }
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    uint64_t bytes = 0, parts = 0;
    rc = parts_sum(a, &upload, &bytes, &parts);
    if (rc != ERRC_OK) {
        return rc;
    }
    struct gc_record item = { .kind = GC_UPLOAD, .bucket = cmd->bucket_id };
    memcpy(item.id, cmd->upload_id, sizeof(item.id));
    gc_add(a, &item);
    key_upload(&key, cmd->bucket_id, cmd->key, cmd->upload_id);
    apply_delete(a, &key);
    apply_upload_uncount(a, &upload, parts);
    apply_journal_abort(a, cmd);
    return ERRC_OK;
}
