/*
 * Merges the rows of consecutive closed sessions, so that the table does not grow with every start of a process.
 *
 * They cannot be deleted: a number without a row is a session that a restore has lost, and the salvage adopts what it wrote.
 */
#include "metadata/machine/apply/apply_tier.h"

#define ROWS_EXAMINED_MAX 4096 /* well above the open sessions and the ranges between them, so that a backlog shrinks */

/* The sessions of one row, or of several that are being merged. */
struct range {
    uint64_t first, last;
    bool is_closed;
};

static enum errc range_decode(struct apply *a, struct slice key, struct slice value, struct range *ret)
{
    struct session_record session;
    const enum errc rc = key.len == 1 + sizeof(uint64_t) ? record_session_decode(value, &session) : ERRC_CORRUPT;
    if (rc != ERRC_OK) {
        return record_error(a->e, rc, "a session");
    }
    const uint64_t last = load_be64(key.data + 1);
    if (session.earlier_count > last) {
        return record_error(a->e, ERRC_CORRUPT, "a session");
    }
    *ret = (struct range){ last - session.earlier_count, last, !session.open };
    return ERRC_OK;
}

struct merge {
    struct range range;
    bool has_grown;
    unsigned examined_count;
};

static void merge_flush(struct apply *a, struct merge *merge)
{
    if (!merge->has_grown) {
        return;
    }
    struct key key;
    struct enc *record = machine_record(a->m);
    key_table_u64(&key, TABLE_SESSION, merge->range.last);
    record_session_encode(record, &(struct session_record){ .earlier_count = merge->range.last - merge->range.first });
    apply_put(a, &key, record);
    merge->has_grown = false;
}

static enum errc row_merge(struct apply *a, struct slice key, struct slice value, void *data)
{
    struct merge *merge = data;
    struct range row = { 0 };
    const enum errc rc = range_decode(a, key, value, &row);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (merge->range.is_closed && row.is_closed && merge->range.last + 1 == row.first) {
        struct key previous;
        key_table_u64(&previous, TABLE_SESSION, merge->range.last);
        apply_delete(a, &previous);
        merge->range.last = row.last;
        merge->has_grown = true;
    } else {
        merge_flush(a, merge);
        merge->range = row;
    }
    return ++merge->examined_count < ROWS_EXAMINED_MAX ? ERRC_OK : APPLY_WALK_STOP;
}

enum errc apply_sessions_merge(struct apply *a)
{
    if (machine_level(a->m) < META_PRUNE_LEVEL) {
        return ERRC_OK;
    }
    struct merge merge = { 0 };
    const enum errc rc = apply_table_walk(a, TABLE_SESSION, row_merge, &merge);
    if (rc == ERRC_OK) {
        merge_flush(a, &merge);
    }
    return rc;
}

static enum errc first_row_take(struct apply *a, struct slice key, struct slice value, void *range)
{
    const enum errc rc = range_decode(a, key, value, range);
    return rc == ERRC_OK ? APPLY_WALK_STOP : rc;
}

enum errc apply_session_is_recorded(struct apply *a, uint64_t id, bool *ret_is_recorded)
{
    struct key key;
    struct range range = { .first = UINT64_MAX };
    key_table_u64(&key, TABLE_SESSION, id);
    const enum errc rc = apply_walk(a, &key, 1, first_row_take, &range);
    *ret_is_recorded = range.first <= id && id <= range.last;
    return rc;
}
