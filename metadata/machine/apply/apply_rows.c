/*
 * Ways for a command to read rows: with its own changes, by range, and along the references of a version.
 */
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "metadata/machine/apply/apply_tier.h"

struct staged_row {
    size_t key_bytes, value_bytes; /* no value: it was deleted */
    uint8_t key[80], value[160];   /* a row of TIER_USAGE is the longest */
};

static struct staged_row *staged_find(const struct staged_rows *staged, const struct key *key)
{
    for (size_t i = 0; i < staged->count; i++) {
        if (slice_equal(slice_of(staged->rows[i].key, staged->rows[i].key_bytes), key_slice(key))) {
            return &staged->rows[i];
        }
    }
    return NULL;
}

static struct staged_row *staged_add(struct staged_rows *staged, const struct key *key)
{
    if (staged->count == staged->capacity) {
        staged->capacity = 2 * staged->capacity + 16;
        staged->rows = mem_realloc(staged->rows, staged->capacity * sizeof(*staged->rows));
    }
    struct staged_row *row = &staged->rows[staged->count++];
    ASSERT(key->len <= sizeof(row->key));
    row->key_bytes = key->len;
    memcpy(row->key, key->bytes, key->len);
    return row;
}

enum errc staged_get(struct apply *a, const struct key *key, struct slice *ret_value)
{
    const struct staged_row *row = staged_find(&a->m->staged, key);
    if (row != NULL) {
        *ret_value = slice_of(row->value, row->value_bytes);
        return row->value_bytes > 0 ? ERRC_OK : ERRC_NOT_FOUND;
    }
    struct enc *value = machine_record(a->m);
    const enum errc rc = apply_get(a, key, value);
    *ret_value = enc_slice(value);
    return rc;
}

void staged_put(struct apply *a, const struct key *key, const struct enc *value)
{
    struct staged_row *row = staged_find(&a->m->staged, key);
    if (row == NULL) {
        row = staged_add(&a->m->staged, key);
    }
    if (value == NULL) {
        row->value_bytes = 0;
        apply_delete(a, key);
        return;
    }
    ASSERT(value->len > 0 && value->len <= sizeof(row->value));
    row->value_bytes = value->len;
    memcpy(row->value, value->data, value->len);
    apply_put(a, key, value);
}

enum errc apply_setting_get(struct apply *a, const char *name, struct slice *ret_value)
{
    struct key key;
    struct enc *record = machine_record(a->m);
    *ret_value = SLICE_EMPTY;
    key_table_raw(&key, TABLE_SETTING, name, strlen(name));
    const enum errc rc = apply_get(a, &key, record);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    return record_bytes_decode(enc_slice(record), ret_value) == ERRC_OK ? ERRC_OK : record_error(a->e, ERRC_CORRUPT, "a setting");
}

enum errc apply_walk(struct apply *a, const struct key *first, size_t prefix_bytes, apply_row_fn visit, void *data)
{
    const struct kv_vt *vt = a->m->kv->vt;
    struct key end = *first;
    enum errc rc = ERRC_OK;
    end.len = prefix_bytes;
    key_successor(&end);
    struct kv_iterator *it = vt->iterate(a->m->kv, key_slice(first), key_slice(&end));
    for (vt->iterator_seek(it, key_slice(first)); rc == ERRC_OK && vt->iterator_valid(it); vt->iterator_next(it)) {
        rc = visit(a, vt->iterator_key(it), vt->iterator_value(it), data);
    }
    if (rc == ERRC_OK) {
        rc = vt->iterator_error(it, a->e);
    }
    vt->iterator_destroy(it);
    return rc == APPLY_WALK_STOP ? ERRC_OK : rc;
}

enum errc apply_table_walk(struct apply *a, enum key_table table, apply_row_fn visit, void *data)
{
    struct key first;
    key_begin(&first, table);
    return apply_walk(a, &first, 1, visit, data);
}

static enum errc refs_visit(struct apply *a, const struct refs_walk *walk, struct slice refs, uint64_t offset)
{
    enum errc rc = ERRC_OK;
    for (struct dec dec = dec_of(refs); rc == ERRC_OK && dec_left(&dec) > 0;) {
        struct extent_ref ref;
        extent_ref_decode(&dec, &ref);
        if (dec.failed) {
            return record_error(a->e, ERRC_CORRUPT, "references");
        }
        if (offset >= walk->from) {
            rc = walk->visit(a, &ref, offset, walk->data);
        }
        offset += ref.length;
    }
    return rc;
}

static enum errc part_visit(struct apply *a, const struct refs_walk *walk, struct dec *parts, struct enc *value, uint64_t *offset)
{
    struct meta_part_ref part;
    struct manifest_record manifest;
    meta_part_ref_decode(parts, &part);
    if (parts->failed) {
        return record_error(a->e, ERRC_CORRUPT, "a part list");
    }
    *offset += part.size;
    if (*offset <= walk->from) {
        return ERRC_OK;
    }
    const enum errc rc = apply_manifest_get(a, part.part_id, value, &manifest);
    return rc == ERRC_OK ? refs_visit(a, walk, manifest.refs, *offset - part.size) : rc;
}

static enum errc parts_visit(struct apply *a, const struct refs_walk *walk, const struct body_record *body)
{
    struct enc *list = machine_scratch(a->m), *manifest = machine_scratch(a->m);
    enum errc rc = ERRC_OK;
    uint64_t offset;
    uint32_t chunk = record_chunk_find(body, walk->from, UINT32_MAX, &offset);
    for (; rc == ERRC_OK && chunk * RECORD_PART_CHUNK < body->part_count; chunk++) {
        struct dec parts;
        rc = apply_chunk_get(a, a->bucket->bucket.id, body->upload_id, chunk, list, &parts);
        while (rc == ERRC_OK && dec_left(&parts) > 0) {
            rc = part_visit(a, walk, &parts, manifest, &offset);
        }
    }
    return rc;
}

enum errc apply_refs_walk(struct apply *a, const struct refs_walk *walk)
{
    struct key key;
    struct body_record body;
    key_version(&key, TABLE_BODY, a->bucket->bucket.id, walk->key, walk->seq);
    enum errc rc = apply_body_get(a, &key, machine_scratch(a->m), &body);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? record_error(a->e, ERRC_CORRUPT, "a version: no body") : rc;
    }
    rc = body.data_kind == META_DATA_PARTS ? parts_visit(a, walk, &body) : refs_visit(a, walk, body.refs, 0);
    return rc == APPLY_WALK_STOP ? ERRC_OK : rc;
}

enum errc apply_version_load(struct apply *a, uint64_t bucket, struct slice key, const struct meta_version_ref *ref,
                             struct stack *ret_stack, struct meta_row *ret_row)
{
    bool found = false;
    enum errc rc = apply_bucket_load(a, bucket);
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    rc = stack_load(a, key, ret_stack);
    if (rc == ERRC_OK) {
        rc = stack_find(a, ret_stack, ref, &found, ret_row);
    }
    if (!found || ret_row->delete_marker) {
        apply_outcome(a, META_NO_VERSION);
    }
    return rc;
}
