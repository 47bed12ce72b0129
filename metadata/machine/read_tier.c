/*
 * Queries about tiers, bundles and restores.
 */
#include "common/base/storage_class.h"
#include "metadata/machine/read.h"
#include "metadata/machine/tier_rows.h"

enum errc read_twin(struct reader *r, struct extent *extent)
{
    struct key key;
    struct twin_record twin;
    key_table_raw(&key, TABLE_TWIN, extent->id.bytes, ID_BYTES);
    enum errc rc = read_get(r, &key, &r->value);
    if (rc == ERRC_OK) {
        rc = tier_twin_decode(enc_slice(&r->value), &twin, r->e);
    }
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    rc = read_extent(r, twin.local.bytes, extent);
    extent->is_twin = true;
    return rc == ERRC_NOT_FOUND ? ERRC_CONFLICT : rc;
}

/* Decoded rows of one table, in the query's arena. */
struct page {
    size_t item_bytes;
    uint32_t limit, count;
    void *items;
    bool truncated;
};

/* NOT_FOUND: it has changed since the walk began. */
static enum errc bundle_get(struct reader *r, struct slice id, bool must_be_idle, struct meta_bundle *ret)
{
    struct key key;
    key_table_raw(&key, TABLE_BUNDLE, id.data, id.len);
    enum errc rc = read_get(r, &key, &r->value);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = tier_bundle_decode(enc_slice(&r->value), ret, r->e);
    return rc == ERRC_OK && must_be_idle && ret->state == META_BUNDLE_LIVE ? ERRC_NOT_FOUND : rc;
}

static enum errc item_decode(struct reader *r, struct slice key, struct slice value, void *item)
{
    switch (key.data[0]) {
    case TABLE_BUNDLE:
        return tier_bundle_decode(value, item, r->e);
    case TABLE_BUNDLE_IDLE:
        return bundle_get(r, slice_skip(key, 1), true, item);
    case TABLE_TIER_TOTAL:
        return tier_total_decode(value, item, r->e);
    case TABLE_TIER_USAGE:
        return tier_usage_decode(value, item, r->e);
    case TABLE_BACKUP:
        return tier_backup_decode(value, item, r->e);
    default:
        return tier_restore_decode(value, item, r->e);
    }
}

static enum errc page_add(struct reader *r, struct page *page, struct kv_iterator *it)
{
    const struct slice value = arena_copy(r->arena, r->kv->vt->iterator_value(it));
    if (page->items == NULL) {
        page->items = arena_zalloc(r->arena, page->limit * page->item_bytes);
    }
    if (page->items == NULL || value.data == NULL) {
        return error_set(r->e, ERRC_LIMIT, "metadata query: too large");
    }
    const enum errc rc = item_decode(r, r->kv->vt->iterator_key(it), value, (uint8_t *)page->items + page->count * page->item_bytes);
    page->count += rc == ERRC_OK ? 1 : 0;
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

/* Adds the rows from `first` on that share its first prefix_bytes. */
static enum errc page_read(struct reader *r, struct page *page, const struct key *first, size_t prefix_bytes)
{
    struct kv_iterator *it;
    struct key end = *first;
    end.len = prefix_bytes;
    key_successor(&end);
    enum errc rc = read_walk(r, first, &end, &it);
    if (rc != ERRC_OK) {
        return rc;
    }
    for (; rc == ERRC_OK && page->count < page->limit && r->kv->vt->iterator_valid(it); r->kv->vt->iterator_next(it)) {
        rc = page_add(r, page, it);
    }
    page->truncated = r->kv->vt->iterator_valid(it);
    return read_walk_end(r, it, rc);
}

static enum errc table_read(struct reader *r, struct page *page, enum key_table table)
{
    struct key first;
    key_begin(&first, table);
    return page_read(r, page, &first, 1);
}

static enum errc setting_get(struct reader *r, const char *name, struct enc *record, struct slice *ret)
{
    struct key key;
    key_table_raw(&key, TABLE_SETTING, name, strlen(name));
    const enum errc rc = read_get(r, &key, record);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    return record_bytes_decode(enc_slice(record), ret) == ERRC_OK ? ERRC_OK : record_error(r->e, ERRC_CORRUPT, "a setting");
}

static enum errc settings_read(struct reader *r, struct meta_tiers_reply *reply)
{
    struct slice upkeep = SLICE_EMPTY;
    const enum errc rc = setting_get(r, TIER_UPKEEP_SETTING, &r->value, &upkeep);
    reply->awaits_salvage = tier_awaits_salvage(upkeep);
    return rc == ERRC_OK ? setting_get(r, STORAGE_CLASSES_SETTING, &r->data, &reply->classes) : rc;
}

static enum errc usages_read(struct reader *r, struct meta_tiers_reply *reply)
{
    struct key first;
    struct page page = { .item_bytes = sizeof(*reply->usages), .limit = 2 * STORAGE_CLASSES_MAX };
    key_table_u64(&first, TABLE_TIER_USAGE, 0);
    enum errc rc = page_read(r, &page, &first, first.len);
    if (rc == ERRC_OK && r->query->bucket_id != 0) {
        key_table_u64(&first, TABLE_TIER_USAGE, r->query->bucket_id);
        rc = page_read(r, &page, &first, first.len);
    }
    reply->usage_count = page.count;
    reply->usages = page.items;
    return rc;
}

enum errc read_backups_oldest(struct reader *r, uint64_t *ret_index)
{
    struct page page = { .item_bytes = sizeof(struct meta_backup), .limit = META_BACKUPS_MAX };
    const enum errc rc = table_read(r, &page, TABLE_BACKUP);
    const struct meta_backup *backups = page.items;
    *ret_index = UINT64_MAX;
    for (uint32_t i = 0; i < page.count; i++) {
        if (backups[i].oldest_index < *ret_index) {
            *ret_index = backups[i].oldest_index;
        }
    }
    return rc;
}

enum errc read_tiers_query(struct reader *r)
{
    struct page totals = { .item_bytes = sizeof(struct meta_tier_total), .limit = STORAGE_CLASSES_MAX };
    struct page backups = { .item_bytes = sizeof(struct meta_backup), .limit = META_BACKUPS_MAX };
    enum errc rc = table_read(r, &totals, TABLE_TIER_TOTAL);
    if (rc == ERRC_OK && r->query->want_body) {
        rc = table_read(r, &backups, TABLE_BACKUP);
    }
    struct meta_tiers_reply reply = {
        .total_count = totals.count, .totals = totals.items, .backup_count = backups.count, .backups = backups.items
    };
    if (rc == ERRC_OK) {
        rc = usages_read(r, &reply);
    }
    if (rc == ERRC_OK) {
        rc = settings_read(r, &reply);
    }
    meta_tiers_reply_encode(r->reply, &reply);
    return rc;
}

enum errc read_tier_usage_query(struct reader *r)
{
    struct key first;
    struct page page = { .item_bytes = sizeof(struct meta_tier_usage), .limit = read_limit(r, READ_ROWS_MAX) + STORAGE_CLASSES_MAX };
    key_table_u64(&first, TABLE_TIER_USAGE, r->query->bucket_id);
    key_u8(&first, UINT8_MAX); /* above every name */
    const enum errc rc = page_read(r, &page, &first, 1);
    struct meta_tier_usage_reply reply = { page.count, page.items, page.truncated };
    while (reply.truncated && reply.count > 1 && reply.usages[reply.count - 1].bucket_id == reply.usages[page.count - 1].bucket_id) {
        reply.count--; /* the last bucket may have more rows */
    }
    meta_tier_usage_reply_encode(r->reply, &reply);
    return rc;
}

static enum errc one_bundle_query(struct reader *r)
{
    struct meta_bundle bundle;
    const enum errc rc = bundle_get(r, slice_of(r->query->extent.bytes, ID_BYTES), false, &bundle);
    meta_bundles_reply_encode(r->reply, &(struct meta_bundles_reply){ .count = rc == ERRC_OK ? 1 : 0, .bundles = &bundle });
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

enum errc read_bundles_query(struct reader *r)
{
    struct key first;
    struct page page = { .item_bytes = sizeof(struct meta_bundle), .limit = read_limit(r, READ_ROWS_MAX) };
    if (r->query->from == META_BUNDLES_ONE) {
        return one_bundle_query(r);
    }
    key_table_raw(&first, r->query->from == META_BUNDLES_IDLE ? TABLE_BUNDLE_IDLE : TABLE_BUNDLE, r->query->extent.bytes, ID_BYTES);
    key_u8(&first, 0);
    const enum errc rc = page_read(r, &page, &first, 1);
    meta_bundles_reply_encode(r->reply, &(struct meta_bundles_reply){ page.count, page.items, page.truncated });
    return rc;
}

enum errc read_restores_query(struct reader *r)
{
    const struct meta_query *query = r->query;
    struct key first;
    struct page page = { .item_bytes = sizeof(struct meta_restore), .limit = read_limit(r, READ_ROWS_MAX) };
    tier_restore_key(&first, query->from, query->bucket_id, query->key, query->marker_seq);
    key_u8(&first, 0);
    const enum errc rc = page_read(r, &page, &first, query->from == 0 ? 1 + sizeof(query->from) : 1);
    meta_restores_reply_encode(r->reply, &(struct meta_restores_reply){ page.count, page.items, page.truncated });
    return rc;
}
