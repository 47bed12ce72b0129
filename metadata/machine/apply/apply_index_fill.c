/*
 * Adds the rows from before level 11 to the indexes of that level, a bounded number in each command.
 *
 * The command that raises the level takes the first step, so a new or small state needs no other.
 */
#include "common/base/bytes.h"
#include "metadata/machine/apply/apply_index.h"
#include "metadata/machine/apply/apply_tier.h"
#include "metadata/machine/pack_queue.h"

static enum errc bucket_index(struct apply *a, struct slice key, struct slice value)
{
    struct meta_bucket bucket;
    (void)key;
    if (record_bucket_decode(value, &bucket) != ERRC_OK) {
        return record_error(a->e, ERRC_CORRUPT, "a bucket");
    }
    apply_class_index(a, &bucket, true);
    return ERRC_OK;
}

static enum errc extent_index(struct apply *a, struct slice key, struct slice value)
{
    struct extent extent;
    (void)key;
    if (record_extent_decode(value, &extent) != ERRC_OK || extent_is_tiered(&extent)) {
        return record_error(a->e, ERRC_CORRUPT, "an extent");
    }
    apply_tally_count(a, &extent, true);
    return ERRC_OK;
}

static enum errc user_index(struct apply *a, struct slice key, struct slice value)
{
    struct slice user;
    if (key.len != KEY_OBJECT_AT || record_bytes_decode(value, &user) != ERRC_OK || user.len > META_QUOTA_NAME_BYTES_MAX) {
        return record_error(a->e, ERRC_CORRUPT, "a bucket's user");
    }
    apply_user_index(a, user, load_be64(key.data + 1), true);
    return ERRC_OK;
}

/* In ascending order of tables. */
static const struct source {
    enum key_table table;
    enum errc (*visit)(struct apply *a, struct slice key, struct slice value);
} sources[] = {
    { TABLE_BUCKET, bucket_index },
    { TABLE_INLINE, pack_queue_fill },
    { TABLE_EXTENT, extent_index },
    { TABLE_BUCKET_USER, user_index },
};

struct fill {
    const struct source *source;
    uint32_t rows_left;
    struct key next; /* where the following step begins */
};

static enum errc on_row(struct apply *a, struct slice key, struct slice value, void *data)
{
    struct fill *fill = data;
    if (fill->rows_left == 0) {
        key_table_raw(&fill->next, fill->source->table, key.data + 1, key.len - 1);
        a->result.detail = 1;
        return APPLY_WALK_STOP;
    }
    fill->rows_left--;
    return fill->source->visit(a, key, value);
}

static enum errc sources_walk(struct apply *a, const struct key *from, struct fill *fill)
{
    enum errc rc = ERRC_OK;
    for (size_t i = 0; rc == ERRC_OK && a->result.detail == 0 && i < sizeof(sources) / sizeof(sources[0]); i++) {
        struct key first;
        key_begin(&first, sources[i].table);
        fill->source = &sources[i];
        if (!index_fill_covers_table(from, sources[i].table)) {
            rc = apply_walk(a, index_fill_covers(from, &first) ? from : &first, 1, on_row, fill);
        }
    }
    return rc;
}

enum errc apply_index_fill(struct apply *a, const struct meta_index_fill *cmd)
{
    struct key key;
    const struct key from = a->m->indexed_until;
    struct fill fill = { .rows_left = cmd->limit < META_INDEX_FILL_ROWS_MAX ? cmd->limit : META_INDEX_FILL_ROWS_MAX,
                         .next = { .len = 1, .bytes = { INDEX_FILL_END } } };
    a->m->indexed_until = fill.next; /* so that the visited rows are not ignored */
    const enum errc rc = sources_walk(a, &from, &fill);
    a->m->indexed_until = fill.next;
    struct enc *record = machine_record(a->m);
    key_begin(&key, TABLE_INDEX_FILL);
    record_bytes_encode(record, key_slice(&fill.next));
    apply_put(a, &key, record);
    return rc;
}
