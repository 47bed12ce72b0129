/*
 * Queries for the cluster map. All take the lock that a write holds, so none is answered where blocking is not allowed.
 */
#include "common/messages/map_copy.h"
#include "metadata/machine/map_log.h"
#include "metadata/machine/map_rows.h"
#include "metadata/machine/read.h"

#define WHOLE_BYTES_MAX (3u << 20) /* of an answer to META_QRY_CLUSTER, which must fit into a frame */

struct row_list {
    size_t limit_bytes;
    struct enc *rows, *cursor;
};

static struct map_stamp stamp_read(struct reader *r)
{
    machine_view_lock(r->m);
    const struct map_stamp stamp = map_log_stamp(r->m->map_log);
    machine_view_unlock(r->m);
    return stamp;
}

static bool on_row(void *data, struct slice key, const struct map_change *row)
{
    struct row_list *list = data;
    if (list->rows->len >= list->limit_bytes) {
        enc_raw(list->cursor, key.data, key.len);
        return false;
    }
    map_change_encode(list->rows, row);
    return true;
}

static enum errc rows_read(struct reader *r, struct slice from, size_t limit_bytes, struct map_page *ret_page)
{
    struct row_list list = { limit_bytes, &r->data, &r->name };
    *ret_page = (struct map_page){ .has_rows = true, .stamp = stamp_read(r) };
    const enum errc rc = map_rows_walk(r->kv, from, on_row, &list, r->e);
    ret_page->changes = enc_slice(list.rows);
    ret_page->cursor = enc_slice(list.cursor);
    return rc;
}

static bool changes_answer(struct reader *r)
{
    struct map_page page;
    machine_view_lock(r->m);
    const bool is_known = map_log_page(r->m->map_log, (struct map_stamp){ r->query->from, r->query->marker_seq }, &page);
    if (is_known) {
        map_page_encode(r->reply, &page);
    }
    machine_view_unlock(r->m);
    return is_known;
}

enum errc read_map_query(struct reader *r)
{
    const bool continues = r->query->marker.len > 0;
    if (r->cached_only) {
        return ERRC_WOULD_BLOCK;
    }
    if (!continues && changes_answer(r)) {
        return ERRC_OK;
    }
    struct map_page page;
    const enum errc rc = rows_read(r, r->query->marker, read_limit(r, MAP_PAGE_BYTES), &page);
    if (rc == ERRC_OK) {
        page.is_last = !continues && page.cursor.len == 0 && map_stamp_equal(page.stamp, stamp_read(r));
        map_page_encode(r->reply, &page);
    }
    return rc;
}

/* The revision is read first: a map that is newer than its revision only costs its user a STALE. */
static enum errc whole_answer(struct reader *r, uint8_t first_table, size_t limit_bytes)
{
    struct map_page page;
    struct map_copy *copy;
    if (r->cached_only) {
        return ERRC_WOULD_BLOCK;
    }
    enum errc rc = rows_read(r, slice_of(&first_table, 1), limit_bytes, &page);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (page.cursor.len > 0) {
        return error_set(r->e, ERRC_LIMIT, "the cluster map does not fit into one answer");
    }
    rc = map_copy_next(NULL, page.changes, page.stamp.revision, &copy);
    if (rc != ERRC_OK) {
        return record_error(r->e, rc, "the cluster map");
    }
    meta_cluster_reply_encode(r->reply, map_copy_rows(copy));
    map_copy_unref(copy);
    return ERRC_OK;
}

enum errc read_cluster_query(struct reader *r)
{
    return whole_answer(r, TABLE_DISK, WHOLE_BYTES_MAX);
}

/* Only the voter's own process asks, so no frame limits the answer. */
enum errc read_nodes_query(struct reader *r)
{
    return whole_answer(r, TABLE_NODE, MACHINE_ARENA_BYTES);
}
