/* Queries of identities: all records, those of a term, one for each of many terms. */
#include "common/base/bytes.h"
#include "metadata/machine/identity_index.h"
#include "metadata/machine/read.h"

#define SETTINGS_PREFIX_BYTES_MAX 16
#define PAGE_BYTES (2u << 20) /* and one record more: half a frame */

static enum errc too_large(struct reader *r)
{
    return error_set(r->e, ERRC_LIMIT, "metadata query: too large");
}

static enum errc page_begin(struct reader *r, uint32_t rows, struct meta_identities_reply *ret)
{
    *ret = (struct meta_identities_reply){ .identities = arena_zalloc(r->arena, (rows + 1) * sizeof(*ret->identities)) };
    return ret->identities != NULL ? ERRC_OK : too_large(r);
}

static bool page_has_room(const struct reader *r, const struct meta_identities_reply *page, uint32_t rows)
{
    return page->count < rows && r->arena->used_bytes < PAGE_BYTES;
}

/* row: empty, where only the name is wanted */
static enum errc page_add(struct reader *r, struct meta_identities_reply *page, struct slice name, struct slice row)
{
    struct slice record = SLICE_EMPTY;
    enum errc rc = row.len > 0 ? record_bytes_decode(row, &record) : ERRC_OK;
    if (rc != ERRC_OK) {
        return record_error(r->e, rc, "an identity");
    }
    struct meta_identity *identity = &page->identities[page->count++];
    *identity = (struct meta_identity){ arena_copy(r->arena, name), arena_copy(r->arena, record) };
    return identity->access_key.data == NULL || (record.len > 0 && identity->record.data == NULL) ? too_large(r) : ERRC_OK;
}

/* A page of the rows below `prefix`, which are named by the rest of their keys. */
static enum errc named_rows_read(struct reader *r, const struct key *prefix)
{
    struct key first = *prefix, end = *prefix;
    struct kv_iterator *it;
    struct meta_identities_reply page;
    key_raw(&first, r->query->name.data, r->query->name.len);
    if (r->query->name.len > 0) {
        key_u8(&first, 0);
    }
    key_successor(&end);
    enum errc rc = page_begin(r, READ_ROWS_MAX, &page);
    rc = rc == ERRC_OK ? read_walk(r, &first, &end, &it) : rc;
    if (rc != ERRC_OK) {
        return rc;
    }
    while (rc == ERRC_OK && page_has_room(r, &page, READ_ROWS_MAX) && r->kv->vt->iterator_valid(it)) {
        rc = page_add(r, &page, slice_skip(r->kv->vt->iterator_key(it), prefix->len), r->kv->vt->iterator_value(it));
        r->kv->vt->iterator_next(it);
    }
    rc = read_walk_end(r, it, rc);
    if (rc == ERRC_OK) {
        meta_identities_reply_encode(r->reply, &page);
    }
    return rc;
}

enum errc read_identities_query(struct reader *r)
{
    struct key prefix;
    key_begin(&prefix, TABLE_IDENTITY);
    return named_rows_read(r, &prefix);
}

enum errc read_settings_query(struct reader *r)
{
    struct key prefix;
    if (r->query->prefix.len == 0 || r->query->prefix.len > SETTINGS_PREFIX_BYTES_MAX) {
        return error_set(r->e, ERRC_INVALID, "metadata query: a prefix of settings has 1 to %d bytes", SETTINGS_PREFIX_BYTES_MAX);
    }
    key_table_raw(&prefix, TABLE_SETTING, r->query->prefix.data, r->query->prefix.len);
    return named_rows_read(r, &prefix);
}

enum errc read_limits_query(struct reader *r)
{
    struct key prefix;
    key_table_raw(&prefix, TABLE_SETTING, META_SETTING_LIMITS, sizeof(META_SETTING_LIMITS) - 1);
    return named_rows_read(r, &prefix);
}

/* ---- by terms ---- */

/* Adds until the page has `rows`. A term whose record has been removed without it is passed over. */
static enum errc term_read(struct reader *r, const uint8_t *term, struct slice after, bool with_records, uint32_t rows,
                           struct meta_identities_reply *page)
{
    struct key first, end, key;
    struct kv_iterator *it;
    key_identity_term(&first, term, after);
    key_u8(&first, 0);
    key_identity_term(&end, term, SLICE_EMPTY);
    key_successor(&end);
    enum errc rc = read_walk(r, &first, &end, &it);
    if (rc != ERRC_OK) {
        return rc;
    }
    while (rc == ERRC_OK && page_has_room(r, page, rows) && r->kv->vt->iterator_valid(it)) {
        struct slice name = slice_skip(r->kv->vt->iterator_key(it), 1 + META_IDENTITY_TERM_BYTES);
        key_table_raw(&key, TABLE_IDENTITY, name.data, name.len);
        rc = read_get(r, &key, &r->value);
        rc = rc == ERRC_OK ? page_add(r, page, name, with_records ? enc_slice(&r->value) : SLICE_EMPTY) : rc;
        rc = rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
        r->kv->vt->iterator_next(it);
    }
    return read_walk_end(r, it, rc);
}

enum errc read_identity_walk_query(struct reader *r)
{
    struct meta_identities_reply page;
    const uint32_t rows = read_limit(r, READ_ROWS_MAX);
    if (r->query->ids.len != META_IDENTITY_TERM_BYTES) {
        return error_set(r->e, ERRC_INVALID, "metadata query: a walk is of one term");
    }
    enum errc rc = page_begin(r, rows, &page);
    rc = rc == ERRC_OK ? term_read(r, r->query->ids.data, r->query->name, r->query->want_body, rows, &page) : rc;
    if (rc == ERRC_OK) {
        meta_identities_reply_encode(r->reply, &page);
    }
    return rc;
}

static enum errc setting_read(struct reader *r, const char *name, struct enc *row)
{
    struct key key;
    key_table_raw(&key, TABLE_SETTING, name, strlen(name));
    return read_get(r, &key, row);
}

static enum errc revision_read(struct reader *r, uint64_t *ret_revision)
{
    *ret_revision = 0;
    enum errc rc = setting_read(r, META_SETTING_IDENTITIES, &r->value);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    rc = identity_revision_decode(enc_slice(&r->value), ret_revision);
    return rc == ERRC_OK ? ERRC_OK : record_error(r->e, rc, "the identities' revision");
}

static enum errc changes_read(struct reader *r, struct meta_identity_find_reply *reply)
{
    struct identity_index index;
    enum errc rc = setting_read(r, META_SETTING_IDENTITY_INDEX, &r->row);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    rc = identity_index_decode(enc_slice(&r->row), &index);
    if (rc != ERRC_OK) {
        return record_error(r->e, rc, "the identities' index");
    }
    reply->is_indexed = index.through == reply->revision;
    reply->all_changed = r->query->from < index.since || r->query->from > index.through;
    enc_reset(&r->data);
    for (size_t at = 0; at < index.changes.len && reply->is_indexed && !reply->all_changed; at += IDENTITY_CHANGE_BYTES) {
        if (load_le64(index.changes.data + at) > r->query->from) {
            enc_raw(&r->data, index.changes.data + at + sizeof(uint64_t), META_IDENTITY_TERM_BYTES);
            reply->changed_count++;
        }
    }
    reply->changed = enc_slice(&r->data);
    return ERRC_OK;
}

enum errc read_identity_find_query(struct reader *r)
{
    struct meta_identity_find_reply reply = { 0 };
    const struct slice terms = r->query->ids;
    const size_t count = terms.len / META_IDENTITY_TERM_BYTES;
    uint64_t at_end = 0;
    if (terms.len % META_IDENTITY_TERM_BYTES != 0 || count > META_IDENTITY_FIND_MAX) {
        return error_set(r->e, ERRC_INVALID, "metadata query: too many terms, or a part of one");
    }
    enum errc rc = revision_read(r, &reply.revision);
    rc = rc == ERRC_OK ? changes_read(r, &reply) : rc;
    rc = rc == ERRC_OK ? page_begin(r, (uint32_t)count, &reply.found) : rc;
    while (rc == ERRC_OK && reply.is_indexed && reply.answered < count && page_has_room(r, &reply.found, UINT32_MAX)) {
        const uint8_t *term = terms.data + (size_t)reply.answered++ * META_IDENTITY_TERM_BYTES;
        rc = term_read(r, term, SLICE_EMPTY, true, reply.found.count + 1, &reply.found);
    }
    rc = rc == ERRC_OK ? revision_read(r, &at_end) : rc;
    if (rc == ERRC_OK && at_end != reply.revision) {
        return ERRC_CONFLICT;
    }
    if (rc == ERRC_OK) {
        meta_identity_find_reply_encode(r->reply, &reply);
    }
    return rc;
}
