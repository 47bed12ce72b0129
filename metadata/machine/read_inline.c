/*
 * Objects whose bytes are inline, in the order of the map: what the packer takes together.
 */
#include "common/base/bytes.h"
#include "common/base/cluster_size.h"
#include "metadata/machine/pack_queue.h"
#include "metadata/machine/read.h"

#define ROWS_LOOKED_AT_MAX 20000 /* in one answer */

struct inline_read {
    struct reader *r;
    struct meta_inline_reply reply;
    struct meta_query of;          /* the query, for the bucket that the walk is in */
    struct meta_inline_object objects[PACKED_OBJECTS_MAX];
    uint8_t key[KEY_BYTES_MAX];    /* of the reply */
    uint64_t bytes;
    unsigned rows;          /* looked at */
    uint64_t worthy_bucket; /* is known to have enough in the queue */
};

static enum errc attributes_get(struct inline_read *in, const struct meta_row *row, struct meta_attributes *ret)
{
    struct key key;
    struct reader *r = in->r;
    *ret = (struct meta_attributes){ .hold = META_HOLD_UNSET };
    if (!row->has_attributes) {
        return ERRC_OK;
    }
    key_version(&key, TABLE_ATTRIBUTES, in->reply.bucket_id, in->reply.key, row->seq);
    enum errc rc = read_get(r, &key, &r->attributes);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = record_attributes_decode(enc_slice(&r->attributes), ret);
    return rc == ERRC_OK ? ERRC_OK : record_error(r->e, rc, "a version's attributes");
}

/* The version as the command that would make it again. One of a storage class stays: that may have another code than the bucket. */
static enum errc object_take(struct inline_read *in)
{
    struct key key;
    struct body_record body;
    struct reader *r = in->r;
    struct meta_command command = { .type = META_CMD_OBJECT_PUT };
    struct meta_object_put *put = &command.object_put;
    enum errc rc = read_row(in->r, in->reply.bucket_id, in->reply.key, in->reply.seq, &put->row);
    if (rc != ERRC_OK || put->row.storage_class.len > 0) {
        return rc;
    }
    rc = attributes_get(in, &put->row, &put->attributes);
    if (rc == ERRC_OK) {
        key_version(&key, TABLE_BODY, in->reply.bucket_id, in->reply.key, in->reply.seq);
        rc = read_get(r, &key, &r->body);
    }
    if (rc == ERRC_OK) { /* after the row: if another version takes this seq in between, the nonce is the stale part, and PACK skips it */
        key_version(&key, TABLE_INLINE, in->reply.bucket_id, in->reply.key, in->reply.seq);
        rc = read_get(r, &key, &r->value);
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = record_body_decode(enc_slice(&r->body), &body);
    if (rc != ERRC_OK) {
        return record_error(r->e, rc, "a version's body");
    }
    command.import = meta_row_import(&put->row);
    put->bucket_id = in->reply.bucket_id;
    put->key = in->reply.key;
    put->body = (struct meta_body){ .headers = body.headers, .user_metadata = body.user_metadata, .checksum = body.checksum,
                                    .data_kind = META_DATA_INLINE };
    rc = record_bytes_decode(enc_slice(&r->value), &put->body.inline_bytes);
    if (rc != ERRC_OK) {
        return record_error(r->e, rc, "inline bytes");
    }
    enc_reset(&r->data);
    meta_command_encode(&r->data, &command);
    struct slice record = arena_copy(r->arena, enc_slice(&r->data));
    if (record.data == NULL) {
        return error_set(r->e, ERRC_LIMIT, "metadata query: too large");
    }
    in->objects[in->reply.count++] = (struct meta_inline_object){ in->reply.seq, record };
    in->bytes += record.len;
    return ERRC_OK;
}

/* The bucket's class, for its first object. NOT_FOUND: it went meanwhile. */
static enum errc bucket_take(struct inline_read *in)
{
    struct meta_bucket bucket;
    const struct meta_query *query = in->r->query;
    in->of = (struct meta_query){ .type = query->type, .bucket_id = in->reply.bucket_id };
    in->r->query = &in->of;
    enum errc rc = read_bucket(in->r, &bucket);
    in->r->query = query;
    if (rc == ERRC_OK) {
        in->reply.class_k = bucket.class_k;
        in->reply.class_m = bucket.class_m;
        in->reply.class_medium = bucket.class_medium;
    }
    return rc;
}

/* Sets where the reply stands. */
static enum errc place_take(struct inline_read *in, struct slice key)
{
    size_t len = 0;
    size_t text = key.len > KEY_OBJECT_AT ? key_unescape(key, KEY_OBJECT_AT, in->key, &len) : 0;
    if (text == 0 || key.len != KEY_OBJECT_AT + text + 8) {
        return record_error(in->r->e, ERRC_CORRUPT, "inline bytes: their key");
    }
    in->reply.bucket_id = load_be64(key.data + 1);
    in->reply.key = slice_of(in->key, len);
    in->reply.seq = ~load_be64(key.data + KEY_OBJECT_AT + text);
    return ERRC_OK;
}

static bool is_enough(const struct inline_read *in)
{
    return in->bytes >= in->r->query->range_length || in->reply.count == PACKED_OBJECTS_MAX;
}

static bool is_in_bucket(const struct inline_read *in, struct kv_iterator *it)
{
    if (!in->r->kv->vt->iterator_valid(it)) {
        return false;
    }
    const struct slice key = in->r->kv->vt->iterator_key(it);
    return key.len > KEY_OBJECT_AT && load_be64(key.data + 1) == in->reply.bucket_id;
}

/* Moves to the next bucket if the rest of this one cannot fill an extent. That reads only the queue, and no object. */
static bool bucket_skip(struct inline_read *in, struct kv_iterator *it)
{
    const struct kv_vt *vt = in->r->kv->vt;
    uint64_t bytes = 0;
    if (!in->reply.is_from_queue || in->worthy_bucket == in->reply.bucket_id) {
        return false;
    }
    for (; bytes < in->r->query->from && is_in_bucket(in, it); in->rows++) {
        bytes += pack_queue_row_size(vt->iterator_value(it));
        vt->iterator_next(it);
    }
    if (bytes < in->r->query->from) {
        in->reply.bucket_id++;
        in->reply.key = SLICE_EMPTY;
        return true;
    }
    struct key key;
    key_version(&key, TABLE_PACK_QUEUE, in->reply.bucket_id, in->reply.key, in->reply.seq);
    vt->iterator_seek(it, key_slice(&key));
    in->worthy_bucket = in->reply.bucket_id;
    return !vt->iterator_valid(it);
}

static enum errc row_take(struct inline_read *in, struct kv_iterator *it)
{
    const struct kv_vt *vt = in->r->kv->vt;
    enum errc rc = place_take(in, vt->iterator_key(it));
    if (rc != ERRC_OK || bucket_skip(in, it)) {
        return rc;
    }
    if (in->reply.is_from_queue || vt->iterator_value(it).len >= in->r->query->limit) {
        rc = in->reply.count == 0 ? bucket_take(in) : ERRC_OK;
        if (rc == ERRC_OK) {
            rc = object_take(in);
        }
    }
    in->rows++;
    vt->iterator_next(it);
    return rc == ERRC_NOT_FOUND || rc == ERRC_CONFLICT ? ERRC_OK : rc; /* a later walk sees what there is then */
}

static enum errc rows_take(struct inline_read *in, struct kv_iterator *it)
{
    enum errc rc = ERRC_OK;
    while (rc == ERRC_OK && in->r->kv->vt->iterator_valid(it)) {
        const bool may_stop = in->reply.count == 0 || !in->reply.is_from_queue; /* a short page would never be packed */
        if ((in->reply.count > 0 && !is_in_bucket(in, it)) || is_enough(in) || (in->rows >= ROWS_LOOKED_AT_MAX && may_stop)) {
            in->reply.more = true;
            break;
        }
        rc = row_take(in, it);
    }
    return rc;
}

enum errc read_inline_query(struct reader *r)
{
    struct key first, end;
    struct kv_iterator *it;
    struct inline_read *in = arena_zalloc(r->arena, sizeof(*in));
    if (in == NULL) {
        return error_set(r->e, ERRC_LIMIT, "metadata query: too large");
    }
    in->r = r;
    in->reply.objects = in->objects;
    in->reply.is_from_queue = r->query->from > 0 && machine_written_level(r->m) >= LEVEL_LARGE;
    in->reply.queued_bytes = atomic_load(&r->m->pack_queued_bytes);
    const enum key_table table = in->reply.is_from_queue ? TABLE_PACK_QUEUE : TABLE_INLINE;
    if (r->query->key.len > 0) {
        key_version(&first, table, r->query->bucket_id, r->query->key, r->query->marker_seq);
        key_u8(&first, 0); /* behind it */
    } else {
        key_table_u64(&first, table, r->query->bucket_id);
    }
    key_begin(&end, table + 1);
    enum errc rc = read_walk(r, &first, &end, &it);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = read_walk_end(r, it, rows_take(in, it));
    if (rc == ERRC_OK) {
        meta_inline_reply_encode(r->reply, &in->reply);
    }
    return rc;
}
