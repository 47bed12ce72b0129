/*
 * Identities: opaque records by name, an index of their terms, and one revision for all of them.
 *
 * Whoever changes several records that belong together reads them with the revision and writes with it: a change in between makes
 * that STALE. At level 1 there is no revision: older voters would not raise it.
 */
#include "common/base/bytes.h"
#include "metadata/machine/identity_index.h"
#include "metadata/machine/machine_state.h"

/* ---- the revision ---- */

static enum errc setting_get(struct apply *a, const char *name, struct enc *row)
{
    struct key key;
    key_table_raw(&key, TABLE_SETTING, name, strlen(name));
    return apply_get(a, &key, row);
}

static void bytes_put(struct apply *a, enum key_table table, struct slice name, struct slice value)
{
    struct key key;
    struct enc *record = machine_record(a->m);
    key_table_raw(&key, table, name.data, name.len);
    record_bytes_encode(record, value);
    apply_put(a, &key, record);
}

static void row_delete(struct apply *a, enum key_table table, struct slice name)
{
    struct key key;
    key_table_raw(&key, table, name.data, name.len);
    apply_delete(a, &key);
}

static enum errc revision_get(struct apply *a, uint64_t *ret_revision)
{
    struct enc *row = machine_scratch(a->m);
    *ret_revision = 0;
    enum errc rc = setting_get(a, META_SETTING_IDENTITIES, row);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    rc = identity_revision_decode(enc_slice(row), ret_revision);
    return rc == ERRC_OK ? ERRC_OK : record_error(a->e, rc, "the identities' revision");
}

static void revision_put(struct apply *a, uint64_t revision)
{
    struct enc *value = machine_scratch(a->m);
    enc_uint(value, revision);
    bytes_put(a, TABLE_SETTING, slice_str(META_SETTING_IDENTITIES), enc_slice(value));
}

/* STALE where it is another than the command was made from. */
static enum errc revision_check(struct apply *a, bool check, uint64_t expected, uint64_t *ret_revision)
{
    enum errc rc = revision_get(a, ret_revision);
    if (rc == ERRC_OK && check && expected != *ret_revision) {
        apply_outcome(a, META_STALE);
    }
    return rc;
}

/* ---- the index ---- */

/* NOT_FOUND: it is not whole at this revision. */
static enum errc index_get(struct apply *a, uint64_t revision, struct identity_index *ret)
{
    struct enc *row = machine_scratch(a->m);
    enum errc rc = setting_get(a, META_SETTING_IDENTITY_INDEX, row);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = identity_index_decode(enc_slice(row), ret);
    return rc != ERRC_OK ? record_error(a->e, rc, "the identities' index") : ret->through == revision ? ERRC_OK : ERRC_NOT_FOUND;
}

/* `changed`: terms, which go behind index.changes. */
static void index_put(struct apply *a, struct identity_index index, struct slice changed)
{
    struct enc *value = machine_scratch(a->m);
    while (index.changes.len >= META_IDENTITY_CHANGES_KEPT * IDENTITY_CHANGE_BYTES) {
        index.since = load_le64(index.changes.data);
        index.changes = slice_skip(index.changes, IDENTITY_CHANGE_BYTES);
    }
    enc_uint(value, index.through);
    enc_uint(value, index.since);
    enc_raw(value, index.changes.data, index.changes.len);
    for (size_t at = 0; at < changed.len; at += META_IDENTITY_TERM_BYTES) {
        enc_u64(value, index.through);
        enc_raw(value, changed.data + at, META_IDENTITY_TERM_BYTES);
    }
    bytes_put(a, TABLE_SETTING, slice_str(META_SETTING_IDENTITY_INDEX), enc_slice(value));
}

/* Empty: the record has none. */
static enum errc terms_get(struct apply *a, struct slice name, struct slice *ret_terms)
{
    struct key key;
    struct enc *row = machine_scratch(a->m);
    *ret_terms = SLICE_EMPTY;
    key_table_raw(&key, TABLE_IDENTITY_TERMS_OF, name.data, name.len);
    enum errc rc = apply_get(a, &key, row);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    rc = record_bytes_decode(enc_slice(row), ret_terms);
    rc = rc == ERRC_OK && ret_terms->len % META_IDENTITY_TERM_BYTES != 0 ? ERRC_CORRUPT : rc;
    return rc == ERRC_OK ? ERRC_OK : record_error(a->e, rc, "an identity's terms");
}

static void terms_replace(struct apply *a, struct slice name, struct slice before, struct slice terms)
{
    struct key key;
    for (size_t at = 0; at < before.len; at += META_IDENTITY_TERM_BYTES) {
        key_identity_term(&key, before.data + at, name);
        apply_delete(a, &key);
    }
    for (size_t at = 0; at < terms.len; at += META_IDENTITY_TERM_BYTES) {
        struct enc *nothing = machine_record(a->m);
        record_bytes_encode(nothing, SLICE_EMPTY);
        key_identity_term(&key, terms.data + at, name);
        apply_put(a, &key, nothing);
    }
    if (terms.len > 0) {
        bytes_put(a, TABLE_IDENTITY_TERMS_OF, name, terms);
    } else {
        row_delete(a, TABLE_IDENTITY_TERMS_OF, name);
    }
}

/* ---- commands ---- */

enum errc apply_identity_put(struct apply *a, const struct meta_identity_put *cmd)
{
    if (cmd->access_key.len == 0) {
        apply_outcome(a, META_INVALID);
        return ERRC_OK;
    }
    if (machine_level(a->m) >= 2) {
        uint64_t revision;
        enum errc rc = revision_check(a, cmd->check, cmd->revision, &revision);
        if (rc != ERRC_OK || !apply_ok(a)) {
            return rc;
        }
        revision_put(a, revision + 1);
        a->result.value = revision + 1;
    }
    if (cmd->remove) {
        row_delete(a, TABLE_IDENTITY, cmd->access_key);
    } else {
        bytes_put(a, TABLE_IDENTITY, cmd->access_key, cmd->record);
    }
    return ERRC_OK;
}

static void first_term_add(struct enc *changed, struct slice terms)
{
    enc_raw(changed, terms.data, terms.len > 0 ? META_IDENTITY_TERM_BYTES : 0);
}

static enum errc record_change(struct apply *a, const struct meta_identity_set *cmd, uint64_t revision, struct slice before)
{
    struct identity_index index = { 0 };
    struct slice replaced = SLICE_EMPTY;
    struct enc *changed = machine_scratch(a->m);
    enum errc rc = cmd->replaces.len > 0 ? terms_get(a, cmd->replaces, &replaced) : ERRC_OK;
    rc = rc == ERRC_OK ? index_get(a, revision, &index) : rc;
    if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
        return rc;
    }
    if (cmd->replaces.len > 0) {
        terms_replace(a, cmd->replaces, replaced, SLICE_EMPTY);
        row_delete(a, TABLE_IDENTITY, cmd->replaces);
    }
    terms_replace(a, cmd->name, before, cmd->terms);
    if (cmd->step == META_IDENTITY_REMOVE) {
        row_delete(a, TABLE_IDENTITY, cmd->name);
    } else {
        bytes_put(a, TABLE_IDENTITY, cmd->name, cmd->record);
    }
    revision_put(a, revision + 1);
    a->result.value = revision + 1;
    if (rc == ERRC_OK) { /* a new record is in nobody's memory: readers forget what they found absent with every revision */
        first_term_add(changed, before);
        first_term_add(changed, replaced);
        index.through = revision + 1;
        index_put(a, index, enc_slice(changed));
    }
    return ERRC_OK;
}

static bool is_valid(const struct meta_identity_set *cmd)
{
    bool has_terms = cmd->step == META_IDENTITY_PUT || cmd->step == META_IDENTITY_INDEX;
    bool changes = cmd->step == META_IDENTITY_PUT || cmd->step == META_IDENTITY_REMOVE;
    return (cmd->name.len == 0) == (cmd->step == META_IDENTITY_INDEXED) && (cmd->term_count > 0) == has_terms && (changes || cmd->check) &&
           (cmd->replaces.len == 0 || (cmd->step == META_IDENTITY_PUT && !slice_equal(cmd->replaces, cmd->name)));
}

enum errc apply_identity_set(struct apply *a, const struct meta_identity_set *cmd)
{
    uint64_t revision;
    struct slice before;
    if (!is_valid(cmd)) {
        apply_outcome(a, META_INVALID);
        return ERRC_OK;
    }
    enum errc rc = revision_check(a, cmd->check, cmd->revision, &revision);
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    if (cmd->step == META_IDENTITY_INDEXED) {
        index_put(a, (struct identity_index){ .through = revision, .since = revision }, SLICE_EMPTY);
        return ERRC_OK;
    }
    rc = terms_get(a, cmd->name, &before);
    if (rc == ERRC_OK && cmd->step == META_IDENTITY_INDEX) {
        terms_replace(a, cmd->name, before, cmd->terms);
        return ERRC_OK;
    }
    return rc == ERRC_OK ? record_change(a, cmd, revision, before) : rc;
}

enum errc apply_identities_rebuilt(struct apply *a)
{
    uint64_t revision;
    struct identity_index index;
    if (machine_level(a->m) < 2) {
        return ERRC_OK;
    }
    enum errc rc = revision_get(a, &revision);
    rc = rc == ERRC_OK ? index_get(a, revision, &index) : rc;
    if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
        return rc;
    }
    revision = apply_rebuilt_counter(a, revision);
    revision_put(a, revision);
    if (rc == ERRC_OK) {
        index_put(a, (struct identity_index){ .through = revision, .since = revision }, SLICE_EMPTY);
    }
    return ERRC_OK;
}
