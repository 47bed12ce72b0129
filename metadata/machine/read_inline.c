/*
 * Objects whose bytes are inline, in the order of the map: what the packer takes together.
 */
#include "common/base/bytes.h"
#include "metadata/machine/read.h"

#define ROWS_LOOKED_AT_MAX 20000 /* in one answer */

struct inline_read {
    struct reader *r;
    struct meta_inline_reply reply;
    struct meta_query of;          /* the query, for the bucket that the walk is in */
    struct meta_inline_object objects[PACKED_OBJECTS_MAX];
    uint8_t key[KEY_BYTES_MAX];    /* of the reply */
    uint64_t bytes;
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
static enum errc object_take(struct inline_read *in, struct slice value)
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
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = record_body_decode(enc_slice(&r->body), &body);
    if (rc != ERRC_OK) {
        return record_error(r->e, rc, "a version's body");
    }
    if (put->row.is_imported) {
        command.import = (struct meta_import){
            .given = true,
            .id = { meta_row_public_seq(&put->row), put->row.nonce, put->row.null_version, put->row.foreign_id },
            .place = meta_row_place(&put->row),
        };
    }
    put->bucket_id = in->reply.bucket_id;
    put->key = in->reply.key;
    put->body = (struct meta_body){ .headers = body.headers, .user_metadata = body.user_metadata, .checksum = body.checksum,
                                    .data_kind = META_DATA_INLINE };
    rc = record_bytes_decode(value, &put->body.inline_bytes);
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

static enum errc rows_take(struct inline_read *in, struct kv_iterator *it)
{
    struct reader *r = in->r;
    enum errc rc = ERRC_OK;
    for (unsigned rows = 0; rc == ERRC_OK && r->kv->vt->iterator_valid(it); rows++) {
        struct slice key = r->kv->vt->iterator_key(it);
        bool other = in->reply.count > 0 && key.len > KEY_OBJECT_AT && load_be64(key.data + 1) != in->reply.bucket_id;
        if (other || is_enough(in) || rows == ROWS_LOOKED_AT_MAX) {
            in->reply.more = true;
            break;
        }
        struct slice value = r->kv->vt->iterator_value(it);
        rc = place_take(in, key);
        if (rc == ERRC_OK && value.len >= r->query->limit) {
            rc = in->reply.count == 0 ? bucket_take(in) : ERRC_OK;
            rc = rc == ERRC_OK ? object_take(in, value) : rc;
            rc = rc == ERRC_NOT_FOUND || rc == ERRC_CONFLICT ? ERRC_OK : rc; /* a later walk sees what there is then */
        }
        r->kv->vt->iterator_next(it);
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
    if (r->query->key.len > 0) {
        key_version(&first, TABLE_INLINE, r->query->bucket_id, r->query->key, r->query->marker_seq);
        key_u8(&first, 0); /* behind it */
    } else {
        key_table_u64(&first, TABLE_INLINE, r->query->bucket_id);
    }
    key_begin(&end, TABLE_INLINE + 1);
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
