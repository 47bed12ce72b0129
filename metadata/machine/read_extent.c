/*
 * Extents, the queues over them, and sessions.
 */
#include "common/base/bytes.h"
#include "metadata/machine/read.h"

enum errc read_extent(struct reader *r, const uint8_t id[ID_BYTES], struct extent *ret_extent)
{
    struct key key;
    key_table_raw(&key, TABLE_EXTENT, id, ID_BYTES);
    enum errc rc = read_get(r, &key, &r->value);
    if (rc == ERRC_NOT_FOUND) {
        key_table_raw(&key, TABLE_TIERED, id, ID_BYTES);
        rc = read_get(r, &key, &r->value);
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = record_extent_decode(enc_slice(&r->value), ret_extent);
    return rc == ERRC_OK ? ERRC_OK : record_error(r->e, rc, "an extent");
}

enum errc read_extent_query(struct reader *r)
{
    struct meta_extent_reply reply = { 0 };
    enum errc rc = read_extent(r, r->query->extent.bytes, &reply.extent);
    if (rc == ERRC_NOT_FOUND) {
        reply.outcome = META_NO_KEY;
    } else if (rc != ERRC_OK) {
        return rc;
    }
    meta_extent_reply_encode(r->reply, &reply);
    return ERRC_OK;
}

/* The index first, then the queue: an extent moves from the one to the other. */
static enum errc id_known(struct reader *r, const uint8_t *id)
{
    struct key key;
    key_table_raw(&key, TABLE_EXTENT, id, ID_BYTES);
    enum errc rc = read_get(r, &key, &r->value);
    if (rc == ERRC_NOT_FOUND) {
        key_table_raw(&key, TABLE_GC_EXTENT, id, ID_BYTES);
        rc = read_get(r, &key, &r->value);
    }
    if (rc == ERRC_NOT_FOUND) {
        key_table_raw(&key, TABLE_TIERED, id, ID_BYTES);
        rc = read_get(r, &key, &r->value);
    }
    return rc;
}

enum errc read_exist_query(struct reader *r)
{
    size_t count = r->query->ids.len / ID_BYTES;
    uint8_t *bits = arena_zalloc(r->arena, count / 8 + 1);
    if (bits == NULL) {
        return error_set(r->e, ERRC_LIMIT, "metadata query: too large");
    }
    for (size_t i = 0; i < count; i++) {
        enum errc rc = id_known(r, r->query->ids.data + i * ID_BYTES);
        if (rc == ERRC_OK) {
            bits[i / 8] = (uint8_t)(bits[i / 8] | 1u << i % 8);
        } else if (rc != ERRC_NOT_FOUND) {
            return rc;
        }
    }
    struct meta_exist_reply reply = { slice_of(bits, (count + 7) / 8) };
    meta_exist_reply_encode(r->reply, &reply);
    return ERRC_OK;
}

/* Whether a row of the repair queue is still the extent's: the walk sees an older state than the record. The next page begins
 * behind the rank of the last extent, which must be that of its row. */
static bool still_there(struct slice key, const struct extent *extent)
{
    return key.data[0] != TABLE_REPAIR || (extent_in_repair(extent) && key.data[1] == meta_repair_rank(extent));
}

/* A walk over the records themselves needs no look-up. */
static enum errc row_extent(struct reader *r, struct kv_iterator *it, struct slice key, struct extent *ret_extent)
{
    if (key.data[0] != TABLE_EXTENT) {
        return read_extent(r, key.data + key.len - ID_BYTES, ret_extent);
    }
    const enum errc rc = record_extent_decode(r->kv->vt->iterator_value(it), ret_extent);
    return rc == ERRC_OK ? ERRC_OK : record_error(r->e, rc, "an extent");
}

/* Joins the extents that an index names in the last 16 bytes of its keys. */
static enum errc index_walk(struct reader *r, const struct key *first, const struct key *end)
{
    struct kv_iterator *it;
    struct meta_repair_reply reply = { 0 };
    uint32_t limit = read_limit(r, READ_ROWS_MAX);
    reply.extents = arena_zalloc(r->arena, limit * sizeof(*reply.extents));
    if (reply.extents == NULL) {
        return error_set(r->e, ERRC_LIMIT, "metadata query: too large");
    }
    enum errc rc = read_walk(r, first, end, &it);
    if (rc != ERRC_OK) {
        return rc;
    }
    while (rc == ERRC_OK && reply.count < limit && r->kv->vt->iterator_valid(it)) {
        struct slice key = r->kv->vt->iterator_key(it);
        if (key.len <= ID_BYTES) {
            rc = record_error(r->e, ERRC_CORRUPT, "an extent: its key in an index");
            break;
        }
        struct extent *extent = &reply.extents[reply.count];
        rc = row_extent(r, it, key, extent);
        if (rc == ERRC_OK) {
            reply.count += still_there(key, extent) ? 1 : 0;
        } else if (rc == ERRC_NOT_FOUND) {
            rc = ERRC_OK; /* deleted since the walk began */
        }
        r->kv->vt->iterator_next(it);
    }
    rc = read_walk_end(r, it, rc);
    if (rc == ERRC_OK) {
        meta_repair_reply_encode(r->reply, &reply);
    }
    return rc;
}

enum errc read_repair_query(struct reader *r)
{
    struct key first, end;
    key_begin(&first, TABLE_REPAIR);
    key_begin(&end, TABLE_REPAIR + 1);
    if (!extent_id_is_zero(r->query->extent)) {
        key_u8(&first, (uint8_t)r->query->from);
        key_raw(&first, r->query->extent.bytes, ID_BYTES);
        key_u8(&first, 0);
    }
    return index_walk(r, &first, &end);
}

enum errc read_group_extents_query(struct reader *r)
{
    struct key first, end;
    key_begin(&first, TABLE_EXTENT_GROUP);
    key_u32(&first, (uint32_t)r->query->from);
    end = first;
    key_successor(&end);
    if (!extent_id_is_zero(r->query->extent)) {
        key_raw(&first, r->query->extent.bytes, ID_BYTES);
        key_u8(&first, 0);
    }
    return index_walk(r, &first, &end);
}

/* Of a table whose keys are extent ids. */
static enum errc ids_walk(struct reader *r, enum key_table table)
{
    struct key first, end;
    key_begin(&first, table);
    key_begin(&end, table + 1);
    if (!extent_id_is_zero(r->query->extent)) {
        key_raw(&first, r->query->extent.bytes, ID_BYTES);
        key_u8(&first, 0);
    }
    return index_walk(r, &first, &end);
}

enum errc read_extent_rows_query(struct reader *r)
{
    return ids_walk(r, TABLE_EXTENT);
}

enum errc read_tiered_rows_query(struct reader *r)
{
    return ids_walk(r, TABLE_TIERED);
}

enum errc read_sparse_query(struct reader *r)
{
    return ids_walk(r, TABLE_SPARSE);
}

static void row_sessions_add(struct reader *r, uint64_t last, const struct session_record *row, struct meta_sessions_reply *reply)
{
    const uint32_t limit = read_limit(r, SESSIONS_PAGE_ROWS);
    const uint64_t first = row->earlier_count < last - r->query->from ? last - row->earlier_count : r->query->from;
    for (uint64_t id = first; id <= last && reply->count < limit; id++) {
        reply->sessions[reply->count++] = (struct meta_session){ id, row->node, row->open, row->next_counter };
    }
}

enum errc read_upgrades_query(struct reader *r)
{
    return ids_walk(r, TABLE_UPGRADE);
}

enum errc read_sessions_query(struct reader *r)
{
    struct key first, end;
    struct kv_iterator *it;
    struct meta_sessions_reply reply = { 0 };
    uint32_t limit = read_limit(r, SESSIONS_PAGE_ROWS);
    reply.sessions = arena_zalloc(r->arena, limit * sizeof(*reply.sessions));
    if (reply.sessions == NULL) {
        return error_set(r->e, ERRC_LIMIT, "metadata query: too large");
    }
    key_table_u64(&first, TABLE_SESSION, r->query->from);
    key_begin(&end, TABLE_SESSION + 1);
    enum errc rc = read_walk(r, &first, &end, &it);
    if (rc != ERRC_OK) {
        return rc;
    }
    while (rc == ERRC_OK && reply.count < limit && r->kv->vt->iterator_valid(it)) {
        struct session_record session;
        rc = record_session_decode(r->kv->vt->iterator_value(it), &session);
        if (rc != ERRC_OK) {
            rc = record_error(r->e, rc, "a session");
            break;
        }
        if (session.open || r->query->part_number != META_SESSIONS_ONLY_OPEN) {
            row_sessions_add(r, load_be64(r->kv->vt->iterator_key(it).data + 1), &session, &reply);
        }
        r->kv->vt->iterator_next(it);
    }
    rc = read_walk_end(r, it, rc);
    if (rc == ERRC_OK) {
        meta_sessions_reply_encode(r->reply, &reply);
    }
    return rc;
}
