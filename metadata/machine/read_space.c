/*
 * Sums the shards that a page of versions, parts or queue items refers to (common/messages/metadata_space.h).
 *
 * Commands are applied meanwhile. A record that has vanished was deleted after the page began, and is left out.
 */
#include "common/base/assert.h"
#include "common/base/level.h"
#include "common/base/storage_class.h"
#include "common/cluster/rewrite_rule.h"
#include "metadata/machine/read.h"
#include "metadata/machine/tier_rows.h"

#define PAGE_ROWS    20000
#define PART_BYTES_MIN (5U << 20)
#define PAGE_LOOKUPS 2000 /* a page ends after the row that reaches this */

struct space_page {
    struct reader *r;
    struct meta_space_reply reply;
    struct storage_classes classes;
    uint64_t certain_bytes; /* smaller versions are sampled */
    uint32_t lookups;
    double weight;      /* how many rows the present one stands for */
    bool has_own_class; /* of the present row */
};

static struct meta_space_sum *sum_of(struct space_page *page, const struct extent *extent)
{
    struct meta_space_reply *reply = &page->reply;
    const struct meta_space_kind kind = { extent->class_k, extent->class_m, extent->logical_bytes <= page->r->query->range_first,
                                          page->has_own_class };
    for (uint32_t i = 0; i < reply->count; i++) {
        if (meta_space_kind_equal(reply->sums[i].kind, kind)) {
            return &reply->sums[i];
        }
    }
    ASSERT(reply->count < META_SPACE_SUMS_MAX);
    reply->sums[reply->count].kind = kind;
    return &reply->sums[reply->count++];
}

static uint64_t rounded(double bytes)
{
    return (uint64_t)(bytes + 0.5);
}

/* A reference to a part of a compressed extent saves nothing on the rest, even if it is the only one left. */
static void saving_add(struct space_page *page, const struct extent *extent, double share_bytes, uint64_t referred_bytes)
{
    struct meta_space_sum *sum = sum_of(page, extent);
    const double referred_stored_bytes =
        page->weight * (double)extent->stored_bytes * (double)referred_bytes / (double)extent->logical_bytes;
    const double stored_bytes = share_bytes < referred_stored_bytes ? share_bytes : referred_stored_bytes;
    sum->compressed_bytes += rounded(stored_bytes);
    sum->saved_bytes += rounded(stored_bytes * (double)(extent->logical_bytes - extent->stored_bytes) / (double)extent->stored_bytes);
}

/* Only versions can be repacked. An older process could not decode the figure. */
static void unused_add(struct space_page *page, const struct extent *extent, double unused_bytes)
{
    if (unused_bytes > 0 && page->r->query->from <= META_SPACE_NONCURRENT && machine_written_level(page->r->m) >= LEVEL_REWRITES) {
        page->reply.has_unused = true;
        page->reply.unused.data_bytes += rounded(unused_bytes);
        page->reply.unused.parity_bytes += rounded(unused_bytes * extent->code.m / extent->code.k);
    }
}

/* Adds the share of one reference. A packed extent does not record the sizes of its deleted objects, so they count as average ones. */
static void share_add(struct space_page *page, const struct extent *extent, uint64_t referred_bytes)
{
    struct meta_space_sum *sum = sum_of(page, extent);
    const int width = extent->code.k + extent->code.m;
    const double whole_bytes = page->weight * (double)extent->stored_bytes * (width - __builtin_popcount(extent->missing)) / width;
    const double share_bytes = whole_bytes / (extent->references > 0 ? extent->references : 1);
    sum->data_bytes += rounded(share_bytes);
    sum->parity_bytes += rounded(share_bytes * extent->code.m / extent->code.k);
    unused_add(page, extent, share_bytes * rewrite_unused_share(extent, referred_bytes));
    if (extent_is_compressed(extent)) {
        saving_add(page, extent, share_bytes, referred_bytes);
    }
    if (extent->packed > extent->references) {
        sum->dead_bytes += rounded(share_bytes - whole_bytes / extent->packed);
    } else if (extent->packed == 0 && extent->references > 1) {
        sum->shared_bytes += rounded(share_bytes);
        sum->foreign_bytes += rounded(whole_bytes - share_bytes);
    }
}

static enum errc extent_add(struct space_page *page, struct extent_id id, uint64_t referred_bytes)
{
    struct extent extent;
    page->lookups++;
    const enum errc rc = read_extent(page->r, id.bytes, &extent);
    if (rc == ERRC_OK && !extent_is_tiered(&extent)) {
        share_add(page, &extent, referred_bytes);
    }
    return rc;
}

static enum errc refs_add(struct space_page *page, struct slice refs)
{
    for (struct dec dec = dec_of(refs); dec_left(&dec) > 0;) {
        struct extent_ref ref;
        extent_ref_decode(&dec, &ref);
        const enum errc rc = dec.failed ? record_error(page->r->e, ERRC_CORRUPT, "references") : extent_add(page, ref.extent, ref.length);
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    return ERRC_OK;
}

static enum errc manifest_add(struct space_page *page, const uint8_t part_id[16])
{
    struct reader *r = page->r;
    struct key key;
    struct manifest_record manifest;
    key_table_raw(&key, TABLE_MANIFEST, part_id, 16);
    const enum errc rc = read_get(r, &key, &r->data);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (record_manifest_decode(enc_slice(&r->data), &manifest) != ERRC_OK) {
        return record_error(r->e, ERRC_CORRUPT, "a manifest");
    }
    return refs_add(page, manifest.refs);
}

/* Garbage collection may have dropped the first parts of the chunk. */
static enum errc chunk_add(struct space_page *page, struct slice chunk)
{
    struct dec dec;
    if (record_walk(chunk, &dec) != ERRC_OK) {
        return record_error(page->r->e, ERRC_CORRUPT, "a part list");
    }
    while (dec_left(&dec) > 0) {
        struct meta_part_ref part;
        meta_part_ref_decode(&dec, &part);
        const enum errc rc = dec.failed ? record_error(page->r->e, ERRC_CORRUPT, "a part list") : manifest_add(page, part.part_id);
        if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
            return rc;
        }
    }
    return ERRC_OK;
}

static enum errc part_list_add(struct space_page *page, uint64_t bucket, const uint8_t upload_id[16], uint32_t part_count)
{
    for (uint32_t chunk = 0; chunk * RECORD_PART_CHUNK < part_count; chunk++) {
        struct key key;
        key_of_upload(&key, TABLE_PART_LIST, bucket, upload_id);
        key_u32(&key, chunk);
        enum errc rc = read_get(page->r, &key, &page->r->row);
        if (rc == ERRC_OK) {
            rc = chunk_add(page, enc_slice(&page->r->row));
        }
        if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
            return rc;
        }
    }
    return ERRC_OK;
}

static enum errc body_add(struct space_page *page, uint64_t bucket, struct slice object_key, uint64_t seq)
{
    struct reader *r = page->r;
    struct key key;
    struct body_record body;
    page->lookups++;
    key_version(&key, TABLE_BODY, bucket, object_key, seq);
    const enum errc rc = read_get(r, &key, &r->body);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (record_body_decode(enc_slice(&r->body), &body) != ERRC_OK) {
        return record_error(r->e, ERRC_CORRUPT, "a body");
    }
    if (body.data_kind == META_DATA_PARTS) {
        return part_list_add(page, bucket, body.upload_id, body.part_count);
    }
    return body.data_kind == META_DATA_EXTENTS ? refs_add(page, body.refs) : ERRC_OK;
}

/* ---- rows ---- */

/* A multipart version that is smaller than a part can be was probably copied from a range, and may keep a whole extent. */
static uint64_t expected_bytes(const struct meta_row *row)
{
    const bool is_multipart = row->etag.len > 0 && memchr(row->etag.data, '-', row->etag.len) != NULL;
    return is_multipart && row->size < PART_BYTES_MIN ? PART_BYTES_MIN : row->size;
}

/* The nonce is random, and decides whether a version is in the sample. So repeated counts agree. */
static enum errc version_add(struct space_page *page, struct slice key, const struct meta_row *row)
{
    uint8_t object_key[KEY_BYTES_MAX];
    size_t length = 0;
    const uint64_t bytes = expected_bytes(row);
    const bool is_certain = bytes >= page->certain_bytes;
    const uint64_t draw = (row->nonce ^ row->seq) * UINT64_C(0x9e3779b97f4a7c15) >> 8;
    if (row->size == 0 || (!is_certain && draw % page->certain_bytes >= bytes)) {
        return ERRC_OK;
    }
    if (key_unescape(key, KEY_OBJECT_AT, object_key, &length) == 0) {
        return record_error(page->r->e, ERRC_CORRUPT, "a version: its key");
    }
    const struct storage_class *class = storage_classes_find(&page->classes, row->storage_class);
    page->has_own_class = class != NULL && !storage_class_is_remote(class);
    page->weight = is_certain ? 1 : (double)page->certain_bytes / (double)bytes;
    return body_add(page, page->r->query->bucket_id, slice_of(object_key, length), row->seq);
}

static enum errc on_current(struct space_page *page, struct slice key, struct slice value)
{
    struct current_record current;
    const enum errc rc = record_current_decode(value, &current);
    return rc == ERRC_OK ? version_add(page, key, &current.row) : record_error(page->r->e, rc, "a version");
}

static enum errc on_noncurrent(struct space_page *page, struct slice key, struct slice value)
{
    struct meta_row row;
    const enum errc rc = record_row_decode(value, &row);
    return rc == ERRC_OK ? version_add(page, key, &row) : record_error(page->r->e, rc, "a version");
}

static enum errc on_part(struct space_page *page, struct slice key, struct slice value)
{
    struct part_record part;
    (void)key;
    const enum errc rc = record_part_decode(value, &part);
    return rc == ERRC_OK ? manifest_add(page, part.part_id) : record_error(page->r->e, rc, "a part");
}

static enum errc on_twin(struct space_page *page, struct slice key, struct slice value)
{
    struct twin_record twin;
    (void)key;
    const enum errc rc = tier_twin_decode(value, &twin, page->r->e);
    return rc == ERRC_OK ? extent_add(page, twin.local, EXTENT_BYTES_MAX) : rc;
}

static enum errc on_deleted(struct space_page *page, struct slice key, struct slice value)
{
    struct gc_record item;
    (void)key;
    if (record_gc_decode(value, &item) != ERRC_OK) {
        return record_error(page->r->e, ERRC_CORRUPT, "a gc item");
    }
    switch (item.kind) {
    case GC_EXTENT:
        share_add(page, &item.extent, item.extent.logical_bytes);
        return ERRC_OK;
    case GC_REFS:
        return refs_add(page, item.refs);
    case GC_MANIFEST:
        return manifest_add(page, item.id);
    case GC_LIST:
        return part_list_add(page, item.bucket, item.id, item.part_count);
    case GC_BODY:
        return body_add(page, item.bucket, item.key, item.seq);
    default:
        return ERRC_OK; /* its parts or twins are still in their own tables */
    }
}

static enum errc on_retired(struct space_page *page, struct slice key, struct slice value)
{
    struct gc_record set;
    uint32_t surplus = 0;
    (void)key;
    if (record_gc_decode(value, &set) != ERRC_OK || set.kind != GC_EXTENT) {
        return record_error(page->r->e, ERRC_CORRUPT, "a retired set of shards");
    }
    page->lookups++;
    const enum errc rc = read_retired_shards(page->r, &set.extent, &surplus);
    if (rc != ERRC_OK) {
        return rc;
    }
    set.extent.missing |= ~surplus & ((UINT32_C(1) << (set.extent.code.k + set.extent.code.m)) - 1);
    set.extent.references = 0;
    share_add(page, &set.extent, set.extent.logical_bytes);
    return ERRC_OK;
}

static const struct holder {
    enum key_table table;
    enum errc (*visit)(struct space_page *page, struct slice key, struct slice value);
} holders[META_SPACE_HOLDER_COUNT] = {
    [META_SPACE_CURRENT] = { TABLE_CURRENT, on_current }, [META_SPACE_NONCURRENT] = { TABLE_NONCURRENT, on_noncurrent },
    [META_SPACE_UPLOADS] = { TABLE_PART, on_part },       [META_SPACE_RESTORED] = { TABLE_TWIN, on_twin },
    [META_SPACE_DELETED] = { TABLE_GC, on_deleted },      [META_SPACE_RETIRED] = { TABLE_RETIRED, on_retired },
};

/* ---- a page ---- */

static enum errc sampling_choose(struct space_page *page)
{
    struct reader *r = page->r;
    struct key key;
    struct bucket_counts counts;
    key_table_u64(&key, TABLE_BUCKET_COUNTS, r->query->bucket_id);
    const enum errc rc = read_get(r, &key, &r->value);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    if (record_counts_decode(enc_slice(&r->value), &counts) != ERRC_OK) {
        return record_error(r->e, ERRC_CORRUPT, "a bucket's counters");
    }
    page->reply.is_sampled = r->query->range_length > 0 && counts.versions > r->query->range_length;
    page->certain_bytes = page->reply.is_sampled ? counts.bytes / r->query->range_length : 0;
    return ERRC_OK;
}

static enum errc classes_load(struct space_page *page)
{
    struct reader *r = page->r;
    struct key key;
    struct slice setting;
    key_table_raw(&key, TABLE_SETTING, STORAGE_CLASSES_SETTING, strlen(STORAGE_CLASSES_SETTING));
    const enum errc rc = read_get(r, &key, &r->value);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    if (record_bytes_decode(enc_slice(&r->value), &setting) != ERRC_OK || storage_classes_decode(setting, &page->classes) != ERRC_OK) {
        return record_error(r->e, ERRC_CORRUPT, "the list of storage classes");
    }
    return ERRC_OK;
}

/* The cursor is a key without the prefix of the holder's rows. */
static enum errc rows_visit(struct space_page *page, struct kv_iterator *it, size_t prefix_bytes)
{
    struct reader *r = page->r;
    const struct kv_vt *vt = r->kv->vt;
    for (; vt->iterator_valid(it); vt->iterator_next(it)) {
        if (page->reply.rows == read_limit(r, PAGE_ROWS) || page->lookups >= PAGE_LOOKUPS) {
            page->reply.next = slice_skip(vt->iterator_key(it), prefix_bytes);
            break;
        }
        page->reply.rows++;
        const enum errc rc = holders[r->query->from].visit(page, vt->iterator_key(it), vt->iterator_value(it));
        if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
            return rc;
        }
    }
    meta_space_reply_encode(r->reply, &page->reply);
    return ERRC_OK;
}

static enum errc page_read(struct space_page *page)
{
    const struct meta_query *query = page->r->query;
    struct kv_iterator *it;
    struct key first;
    key_begin(&first, holders[query->from].table);
    if (query->from <= META_SPACE_UPLOADS) {
        key_u64(&first, query->bucket_id);
    }
    const size_t prefix_bytes = first.len;
    struct key end = first;
    key_successor(&end);
    if (query->ids.len > 0) {
        key_raw(&first, query->ids.data, query->ids.len);
    }
    const enum errc rc = read_walk(page->r, &first, &end, &it);
    return rc == ERRC_OK ? read_walk_end(page->r, it, rows_visit(page, it, prefix_bytes)) : rc;
}

enum errc read_space_query(struct reader *r)
{
    struct space_page page = { .r = r, .weight = 1 };
    if (r->query->from >= META_SPACE_HOLDER_COUNT || r->query->ids.len > KEY_BYTES_ENCODED_MAX - KEY_OBJECT_AT) {
        return error_set(r->e, ERRC_INVALID, "malformed metadata query: no such holder or cursor");
    }
    page.reply.sums = arena_zalloc(r->arena, sizeof(struct meta_space_sum[META_SPACE_SUMS_MAX]));
    if (page.reply.sums == NULL) {
        return error_set(r->e, ERRC_LIMIT, "metadata query: too large");
    }
    enum errc rc = sampling_choose(&page);
    if (rc == ERRC_OK) {
        rc = classes_load(&page);
    }
    return rc == ERRC_OK ? page_read(&page) : rc;
}
