/* Checks the pack queue against the inline versions. */
#include "common/base/bytes.h"
#include "metadata/machine/audit_parts.h"
#include "metadata/machine/index_rows.h"
#include "metadata/machine/pack_queue.h"

struct queue_audit {
    struct enc value;
    bool is_complete;
    uint64_t rows, matched_rows;
};

/* Only the audit's iterator sees its snapshot. */
static enum errc snapshot_get(void *data, const struct key *key, struct enc *value)
{
    struct audit *a = data;
    const struct kv_vt *vt = a->kv->vt;
    vt->iterator_seek(a->it, key_slice(key));
    if (!vt->iterator_valid(a->it)) {
        const enum errc rc = vt->iterator_error(a->it, a->e);
        return rc == ERRC_OK ? ERRC_NOT_FOUND : rc;
    }
    if (!slice_equal(vt->iterator_key(a->it), key_slice(key))) {
        return ERRC_NOT_FOUND;
    }
    const struct slice found = vt->iterator_value(a->it);
    enc_reset(value);
    enc_raw(value, found.data, found.len);
    return ERRC_OK;
}

static enum errc queue_row(struct audit *a, struct slice key, struct slice value, void *data)
{
    (void)a;
    (void)key;
    (void)value;
    ((struct queue_audit *)data)->rows++;
    return ERRC_OK;
}

static enum errc fill_row(struct audit *a, struct slice key, struct slice value, void *data)
{
    struct key indexed_until = { .len = 0 };
    const enum errc rc = index_fill_decode(value, &indexed_until, a->e);
    (void)key;
    ((struct queue_audit *)data)->is_complete = index_fill_covers_table(&indexed_until, TABLE_INLINE);
    return rc;
}

static enum errc version_check(struct audit *a, struct queue_audit *queue, struct slice inline_key)
{
    const struct pack_queue_source source = { snapshot_get, a, &queue->value, a->e };
    struct key key;
    uint64_t size = 0;
    enum errc rc = pack_queue_judge(&source, inline_key, &size);
    if (rc != ERRC_OK || size == 0) {
        return rc;
    }
    pack_queue_key(&key, inline_key);
    rc = snapshot_get(a, &key, &queue->value);
    queue->matched_rows += rc == ERRC_OK && pack_queue_row_size(enc_slice(&queue->value)) == size;
    if (rc == ERRC_NOT_FOUND && queue->is_complete) {
        audit_found(a, "pack_queue", "an inline version of bucket %llu is not in the pack queue",
                    (unsigned long long)load_be64(inline_key.data + 1));
    }
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

static enum errc inline_row(struct audit *a, struct slice key, struct slice value, void *data)
{
    if (value.len < PACK_OBJECT_BYTES_MIN) {
        return ERRC_OK;
    }
    struct key own;
    key_table_raw(&own, TABLE_INLINE, key.data + 1, key.len - 1);
    const enum errc rc = version_check(a, data, key_slice(&own));
    a->kv->vt->iterator_seek(a->it, key_slice(&own)); /* the walk continues here */
    return rc != ERRC_OK || a->kv->vt->iterator_valid(a->it) ? rc : a->kv->vt->iterator_error(a->it, a->e);
}

enum errc audit_pack_queue(struct audit *a)
{
    struct queue_audit queue = { .rows = 0 };
    enum errc rc = audit_walk(a, TABLE_PACK_QUEUE, queue_row, &queue);
    if (rc == ERRC_OK) {
        rc = audit_walk(a, TABLE_INDEX_FILL, fill_row, &queue);
    }
    if (rc == ERRC_OK && (queue.is_complete || queue.rows > 0)) {
        rc = audit_walk(a, TABLE_INLINE, inline_row, &queue);
    }
    if (rc == ERRC_OK && queue.matched_rows != queue.rows) {
        audit_found(a, "pack_queue", "%llu rows of the pack queue match no inline version",
                    (unsigned long long)(queue.rows - queue.matched_rows));
    }
    enc_free(&queue.value);
    return rc;
}
