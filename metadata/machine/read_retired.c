/* Shards that a live extent's record named before it was written in another code, and does not name any more. */
#include "common/base/bytes.h"
#include "metadata/machine/read.h"

/* As it stands in its record, or in the gc queue: reads that began before the delete have their shards until that item is freed. */
static enum errc extent_now(struct reader *r, struct extent_id id, struct extent *ret_now)
{
    struct key key;
    struct dec seq;
    struct gc_record item = { .kind = GC_EXTENT };
    key_table_raw(&key, TABLE_EXTENT, id.bytes, ID_BYTES);
    enum errc rc = read_get(r, &key, &r->value);
    if (rc == ERRC_OK) {
        rc = record_extent_decode(enc_slice(&r->value), ret_now);
        return rc == ERRC_OK ? ERRC_OK : record_error(r->e, rc, "an extent");
    }
    if (rc == ERRC_NOT_FOUND) {
        key_table_raw(&key, TABLE_GC_EXTENT, id.bytes, ID_BYTES);
        rc = read_get(r, &key, &r->value);
    }
    if (rc == ERRC_OK && record_walk(enc_slice(&r->value), &seq) == ERRC_OK) {
        key_table_u64(&key, TABLE_GC, dec_u64(&seq));
        rc = read_get(r, &key, &r->value);
    }
    if (rc == ERRC_OK) {
        rc = record_gc_decode(enc_slice(&r->value), &item);
        rc = rc == ERRC_OK ? ERRC_OK : record_error(r->e, rc, "a gc item");
    }
    *ret_now = item.extent; /* without shards where it is freed */
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

/* All zeros: the group has no such position. */
static enum errc disk_of(struct reader *r, const struct extent *extent, unsigned shard, struct disk_id *ret_disk)
{
    struct key key;
    struct group_record record;
    *ret_disk = (struct disk_id){ { 0 } };
    key_begin(&key, TABLE_GROUP);
    key_u32(&key, extent->group);
    const enum errc rc = read_get(r, &key, &r->value);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    if (record_group_decode(enc_slice(&r->value), &record) != ERRC_OK) {
        return record_error(r->e, ERRC_CORRUPT, "a group");
    }
    if (extent->position[shard] < record.group.disk_count) {
        *ret_disk = record.group.disks[extent->position[shard]];
    }
    return ERRC_OK;
}

/* A salvage can put an extent into another group while some of its shards stay where they are. */
static enum errc disks_compare(struct reader *r, const struct extent *set, const struct extent *now, unsigned shard, bool *ret_is_same)
{
    struct disk_id was, is;
    enum errc rc = disk_of(r, set, shard, &was);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = disk_of(r, now, shard, &is);
    *ret_is_same = !disk_id_is_zero(was) && disk_id_equal(was, is);
    return rc;
}

enum errc read_retired_shards(struct reader *r, const struct extent *set, uint32_t *ret_shards)
{
    struct extent now = { .group = 0 };
    enum errc rc = extent_now(r, set->id, &now);
    unsigned named_count = (unsigned)now.code.k + now.code.m;
    *ret_shards = 0;
    for (unsigned i = 0; rc == ERRC_OK && i < (unsigned)set->code.k + set->code.m; i++) {
        bool named = i < named_count && now.group == set->group && now.position[i] == set->position[i];
        if (i < named_count && now.group != set->group) {
            rc = disks_compare(r, set, &now, i, &named);
        }
        *ret_shards |= (uint32_t)!named << i;
    }
    return rc;
}

static enum errc retired_take(struct reader *r, struct kv_iterator *it, struct meta_gc_item *ret_item)
{
    struct gc_record record;
    struct slice key = r->kv->vt->iterator_key(it);
    enum errc rc = record_gc_decode(r->kv->vt->iterator_value(it), &record);
    if (rc != ERRC_OK || key.len != 9 || record.kind != GC_EXTENT) {
        return record_error(r->e, rc != ERRC_OK ? rc : ERRC_CORRUPT, "a retired set of shards");
    }
    *ret_item = (struct meta_gc_item){ .seq = load_be64(key.data + 1), .index = record.index, .kind = 1,
                                       .extent = record.extent };
    return read_retired_shards(r, &record.extent, &ret_item->extent.missing);
}

enum errc read_retired_query(struct reader *r)
{
    struct key first, end;
    struct kv_iterator *it;
    struct meta_gc_reply reply = { 0 };
    uint32_t limit = read_limit(r, READ_ROWS_MAX);
    reply.items = arena_zalloc(r->arena, limit * sizeof(*reply.items));
    if (reply.items == NULL) {
        return error_set(r->e, ERRC_LIMIT, "metadata query: too large");
    }
    key_table_u64(&first, TABLE_RETIRED, r->query->from);
    key_begin(&end, TABLE_RETIRED + 1);
    enum errc rc = read_walk(r, &first, &end, &it);
    if (rc != ERRC_OK) {
        return rc;
    }
    while (rc == ERRC_OK && reply.count < limit && r->kv->vt->iterator_valid(it)) {
        rc = retired_take(r, it, &reply.items[reply.count]);
        reply.count++;
        r->kv->vt->iterator_next(it);
    }
    rc = read_walk_end(r, it, rc);
    if (rc == ERRC_OK) {
        meta_gc_reply_encode(r->reply, &reply);
    }
    return rc;
}
