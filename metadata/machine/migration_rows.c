#include "metadata/machine/migration_rows.h"

struct meta_version_ref migration_ref_of(const struct meta_row *row)
{
    return (struct meta_version_ref){ .seq = meta_row_public_seq(row), .nonce = row->nonce, .null_version = row->null_version };
}

void migration_trace_key(struct key *key, uint64_t bucket, struct slice object_key, const struct meta_version_ref *version)
{
    key_object(key, TABLE_TRACE, bucket, object_key);
    key_u64(key, version->null_version ? 0 : version->seq);
    key_u64(key, version->null_version ? 0 : version->nonce);
}

void migration_expected_key(struct key *key, uint64_t bucket, struct slice object_key)
{
    key_object(key, TABLE_TRACE, bucket, SLICE_EMPTY);
    key_raw(key, object_key.data, object_key.len);
}

void migration_trace_encode(struct enc *enc, uint8_t trace)
{
    record_bytes_encode(enc, slice_of(&trace, 1));
}

bool migration_trace_decode(struct slice value, uint8_t *ret_trace)
{
    struct slice bytes;
    if (record_bytes_decode(value, &bytes) != ERRC_OK || bytes.len != 1) {
        return false;
    }
    *ret_trace = bytes.data[0];
    return *ret_trace != 0;
}

/* An iterator for each, bounded by the bucket, so that no seek walks over the deleted rows of others. */
static const enum key_table viewed_tables[MIGRATION_VIEW_COUNT] = { TABLE_CURRENT, TABLE_TRACE, TABLE_ALIAS, TABLE_DOCUMENT };

void migration_view_open(struct migration_rows *rows)
{
    for (unsigned i = 0; i < MIGRATION_VIEW_COUNT; i++) {
        struct key first, end;
        key_table_u64(&first, viewed_tables[i], rows->bucket->id);
        key_table_u64(&end, viewed_tables[i], rows->bucket->id + 1);
        rows->views[i] = rows->kv->vt->iterate(rows->kv, key_slice(&first), key_slice(&end));
    }
}

void migration_view_close(struct migration_rows *rows)
{
    for (unsigned i = 0; i < MIGRATION_VIEW_COUNT; i++) {
        rows->kv->vt->iterator_destroy(rows->views[i]);
        rows->views[i] = NULL;
    }
}

static struct kv_iterator *view_seek(const struct migration_rows *rows, const struct key *key)
{
    unsigned i = 0;
    while (i + 1 < MIGRATION_VIEW_COUNT && viewed_tables[i] != key->bytes[0]) {
        i++;
    }
    rows->kv->vt->iterator_seek(rows->views[i], key_slice(key));
    return rows->views[i];
}

static enum errc view_get(const struct migration_rows *rows, const struct key *key, bool *ret_found)
{
    const struct kv_vt *vt = rows->kv->vt;
    struct kv_iterator *view = view_seek(rows, key);
    if (!vt->iterator_valid(view)) {
        return vt->iterator_error(view, rows->e);
    }
    *ret_found = slice_equal(vt->iterator_key(view), key_slice(key));
    if (*ret_found) {
        const struct slice value = vt->iterator_value(view);
        enc_raw(rows->value, value.data, value.len);
    }
    return ERRC_OK;
}

static enum errc row_get(const struct migration_rows *rows, const struct key *key, bool *ret_found)
{
    *ret_found = false;
    enc_reset(rows->value);
    if (rows->views[0] != NULL) {
        return view_get(rows, key, ret_found);
    }
    const enum errc rc = rows->kv->vt->get(rows->kv, key_slice(key), rows->cached_only, rows->value, rows->e);
    *ret_found = rc == ERRC_OK;
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

enum errc migration_record_get(const struct migration_rows *rows, struct meta_migration *ret)
{
    struct key key;
    struct slice bytes;
    bool found;
    *ret = (struct meta_migration){ .phase = 0 };
    key_table_u64(&key, TABLE_DOCUMENT, rows->bucket->id);
    key_u8(&key, META_DOC_MIGRATION);
    enum errc rc = row_get(rows, &key, &found);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (!found) {
        return ERRC_CONFLICT;
    }
    rc = record_bytes_decode(enc_slice(rows->value), &bytes);
    if (rc == ERRC_OK) {
        rc = meta_migration_decode(bytes, ret);
    }
    return rc == ERRC_OK ? ERRC_OK : record_error(rows->e, rc, "a migration");
}

static enum errc trace_get(const struct migration_rows *rows, const struct key *key, uint8_t *ret_trace)
{
    bool found;
    *ret_trace = 0;
    const enum errc rc = row_get(rows, key, &found);
    if (found && !migration_trace_decode(enc_slice(rows->value), ret_trace)) {
        return record_error(rows->e, ERRC_CORRUPT, "a migration's trace");
    }
    return rc;
}

enum errc migration_trace_get(const struct migration_rows *rows, struct slice key, const struct meta_version_ref *version,
                              uint8_t *ret_trace)
{
    struct key at;
    migration_trace_key(&at, rows->bucket->id, key, version);
    return trace_get(rows, &at, ret_trace);
}

enum errc migration_has_arrived(const struct migration_rows *rows, struct slice key, const struct meta_row *current, bool *ret_arrived)
{
    struct key at;
    const bool has_one_version = rows->bucket->versioning == META_VERSIONING_UNSET;
    if (has_one_version && current != NULL) {
        *ret_arrived = true;
        return ERRC_OK;
    }
    key_object(&at, TABLE_TRACE, rows->bucket->id, key);
    const enum errc rc = row_get(rows, &at, ret_arrived);
    if (rc != ERRC_OK || *ret_arrived || !has_one_version) {
        return rc;
    }
    migration_trace_key(&at, rows->bucket->id, key, &(struct meta_version_ref){ .null_version = true });
    return row_get(rows, &at, ret_arrived);
}

enum errc migration_is_final(const struct migration_rows *rows, struct slice key, const struct meta_row *current, bool *ret_final)
{
    *ret_final = current != NULL && !current->is_imported;
    return *ret_final ? ERRC_OK : migration_has_arrived(rows, key, current, ret_final);
}

enum errc migration_is_absent(const struct migration_rows *rows, struct slice key, const struct meta_version_ref *version, bool *ret_absent)
{
    uint8_t trace;
    const enum errc rc = migration_trace_get(rows, key, version, &trace);
    *ret_absent = (trace & META_PROBE_REMOVED) != 0 || (rows->bucket->versioning == META_VERSIONING_UNSET && !version->null_version);
    return rc != ERRC_OK || *ret_absent ? rc : migration_has_arrived(rows, key, NULL, ret_absent);
}

/* Adds what is known about the probe's version. `current` is NULL if the key has no rows. */
static enum errc version_probe(const struct migration_rows *rows, const struct meta_probe *probe, const struct current_record *current,
                               uint8_t *state)
{
    const struct meta_version_ref version = { probe->id.seq, probe->id.nonce, probe->id.null_version };
    uint8_t trace;
    enum errc rc = migration_trace_get(rows, probe->key, &version, &trace);
    *state |= trace;
    if (rc != ERRC_OK || current == NULL || (trace & META_PROBE_REMOVED) != 0) { /* a null version written here has that trace */
        return rc;
    }
    bool is_here = meta_row_is(&current->row, &version) || (version.null_version && current->null_seq != 0);
    if (!is_here && !version.null_version) {
        struct key alias;
        key_alias(&alias, rows->bucket->id, probe->key, version.seq, version.nonce);
        rc = row_get(rows, &alias, &is_here);
    }
    *state |= is_here ? META_PROBE_IMPORTED : 0;
    return rc;
}

static enum errc prefix_probe(const struct migration_rows *rows, struct slice prefix, uint8_t *ret_state)
{
    static const enum key_table tables[] = { TABLE_CURRENT, TABLE_TRACE };
    const struct kv_vt *vt = rows->kv->vt;
    enum errc rc = ERRC_OK;
    *ret_state = 0;
    for (size_t i = 0; rc == ERRC_OK && *ret_state == 0 && i < sizeof(tables) / sizeof(tables[0]); i++) {
        struct key first;
        key_table_u64(&first, tables[i], rows->bucket->id);
        key_escaped(&first, prefix);
        struct kv_iterator *view = view_seek(rows, &first);
        if (!vt->iterator_valid(view)) {
            rc = vt->iterator_error(view, rows->e);
        } else if (slice_starts(vt->iterator_key(view), key_slice(&first))) {
            *ret_state = META_PROBE_FINAL;
        }
    }
    return rc;
}

enum errc migration_probe(const struct migration_rows *rows, const struct meta_probe *probe, uint8_t *ret_state)
{
    struct key key;
    struct current_record current = { .null_seq = 0 }; /* only its numbers and flags outlive the next read */
    bool exists, has_arrived = false;
    if (probe->id.seq == 0 && probe->id.nonce == META_PROBE_PREFIX_NONCE && !probe->id.null_version) {
        return prefix_probe(rows, probe->key, ret_state);
    }
    key_object(&key, TABLE_CURRENT, rows->bucket->id, probe->key);
    enum errc rc = row_get(rows, &key, &exists);
    if (exists && record_current_decode(enc_slice(rows->value), &current) != ERRC_OK) {
        return record_error(rows->e, ERRC_CORRUPT, "a current version");
    }
    if (rc == ERRC_OK) {
        rc = migration_has_arrived(rows, probe->key, exists ? &current.row : NULL, &has_arrived);
    }
    *ret_state = has_arrived ? META_PROBE_ARRIVED | META_PROBE_FINAL : 0;
    *ret_state |= exists && !current.row.is_imported ? META_PROBE_FINAL : 0;
    if (rc != ERRC_OK || (probe->id.seq == 0 && !probe->id.null_version)) {
        return rc;
    }
    return version_probe(rows, probe, exists ? &current : NULL, ret_state);
}
