/*
 * The garbage collection queue, as the collector sees it.
 *
 * After a restore, the salvage finds an object that has moved by the shards of its new extent. An object that was unpacked has no shards
 * until it is packed again, and in a quiet bucket that may never happen. Its emptied pack is therefore kept for the backups that refer to
 * it.
 */
#include "common/base/bytes.h"
#include "metadata/machine/read.h"

static enum errc unpacked_find_inline(struct reader *r, const struct gc_record *record, bool *ret_is_found)
{
    struct dec versions = dec_of(record->unpacked);
    while (dec_left(&versions) > 0) {
        const struct slice object_key = dec_bytes(&versions);
        const uint64_t seq = dec_uint(&versions);
        if (versions.failed || object_key.len > KEY_BYTES_MAX) {
            return record_error(r->e, ERRC_CORRUPT, "a gc item: its unpacked versions");
        }
        struct key key;
        key_version(&key, TABLE_INLINE, record->bucket, object_key, seq);
        const enum errc rc = read_get(r, &key, &r->value);
        if (rc != ERRC_NOT_FOUND) {
            *ret_is_found = rc == ERRC_OK;
            return rc;
        }
    }
    *ret_is_found = false;
    return ERRC_OK;
}

static enum errc gc_take(struct reader *r, struct kv_iterator *it, uint64_t oldest_backup, struct meta_gc_item *ret_item)
{
    struct gc_record record;
    const struct slice key = r->kv->vt->iterator_key(it);
    enum errc rc = record_gc_decode(r->kv->vt->iterator_value(it), &record);
    if (rc != ERRC_OK || key.len != 9) {
        return record_error(r->e, rc != ERRC_OK ? rc : ERRC_CORRUPT, "a gc item");
    }
    *ret_item = (struct meta_gc_item){
        .seq = load_be64(key.data + 1),
        .index = record.index,
        .kind = record.kind == GC_EXTENT ? 1 : 2,
        .extent = record.extent,
    };
    memcpy(ret_item->part_id, record.id, sizeof(ret_item->part_id));

    bool is_kept = false;
    if (oldest_backup < record.index) {
        rc = unpacked_find_inline(r, &record, &is_kept);
    }
    if (is_kept) {
        ret_item->kind = META_GC_KEPT;
    }
    return rc;
}

enum errc read_gc_query(struct reader *r)
{
    struct meta_gc_reply reply = { 0 };
    const uint32_t limit = read_limit(r, READ_ROWS_MAX);
    reply.items = arena_zalloc(r->arena, limit * sizeof(*reply.items));
    if (reply.items == NULL) {
        return error_set(r->e, ERRC_LIMIT, "metadata query: too large");
    }
    struct key first, end;
    struct kv_iterator *it;
    key_table_u64(&first, TABLE_GC, r->query->from);
    key_begin(&end, TABLE_GC + 1);
    enum errc rc = read_walk(r, &first, &end, &it);
    if (rc != ERRC_OK) {
        return rc;
    }
    /* It is read after the walk has begun, so that it includes every backup that began before one of the items. */
    uint64_t oldest_backup = UINT64_MAX;
    if (r->kv->vt->iterator_valid(it)) {
        rc = read_backups_oldest(r, &oldest_backup);
    }
    while (rc == ERRC_OK && reply.count < limit && r->kv->vt->iterator_valid(it)) {
        rc = gc_take(r, it, oldest_backup, &reply.items[reply.count]);
        reply.count++;
        r->kv->vt->iterator_next(it);
    }
    rc = read_walk_end(r, it, rc);
    if (rc == ERRC_OK) {
        meta_gc_reply_encode(r->reply, &reply);
    }
    return rc;
}
