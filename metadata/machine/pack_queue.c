#include "metadata/machine/pack_queue.h"

#include "common/base/bytes.h"
#include "common/base/cluster_size.h"

#define SEQ_BYTES 8

static bool size_suits(uint64_t size)
{
    return size >= PACK_OBJECT_BYTES_MIN && size <= INLINE_BYTES_MAX;
}

/* A storage class may have another erasure scheme than the bucket. */
static bool row_suits(const struct meta_row *row)
{
    return size_suits(row->size) && row->storage_class.len == 0;
}

/* A pack repeats each object's record, which must not outweigh the data. An envelope is not counted because a rewrap changes its size. */
static bool body_suits(const struct body_record *body, uint64_t size)
{
    const size_t user_bytes = meta_is_envelope(body->user_metadata) ? 0 : body->user_metadata.len;
    return body->data_kind == META_DATA_INLINE && body->headers.len + user_bytes <= size;
}

static void key_in_table(struct key *key, enum key_table table, struct slice other_key)
{
    key_table_raw(key, table, other_key.data + 1, other_key.len - 1);
}

void pack_queue_key(struct key *key, struct slice inline_key)
{
    key_in_table(key, TABLE_PACK_QUEUE, inline_key);
}

uint64_t pack_queue_row_size(struct slice value)
{
    struct dec dec;
    if (record_walk(value, &dec) != ERRC_OK) {
        return 0;
    }
    const uint64_t size = dec_u64(&dec);
    return dec_done(&dec) ? size : 0;
}

void pack_queue_add(struct apply *a, uint64_t bucket, struct slice object_key, const struct meta_row *row, const struct body_record *body)
{
    if (machine_level(a->m) < LEVEL_LARGE || !row_suits(row) || !body_suits(body, row->size)) {
        return;
    }
    struct key key;
    struct enc *value = machine_record(a->m);
    key_version(&key, TABLE_PACK_QUEUE, bucket, object_key, row->seq);
    record_u64_encode(value, row->size);
    apply_put(a, &key, value);
    atomic_fetch_add(&a->m->pack_queued_bytes, row->size);
}

void pack_queue_remove(struct apply *a, uint64_t bucket, struct slice object_key, uint64_t seq, uint64_t size)
{
    if (machine_level(a->m) >= LEVEL_LARGE && size_suits(size)) {
        struct key key;
        key_version(&key, TABLE_PACK_QUEUE, bucket, object_key, seq);
        apply_delete(a, &key);
    }
}

enum errc pack_queue_reconsider(struct apply *a, uint64_t bucket, struct slice object_key, const struct meta_row *row)
{
    if (!row_suits(row)) {
        pack_queue_remove(a, bucket, object_key, row->seq, row->size);
        return ERRC_OK;
    }
    struct key key;
    struct body_record body;
    key_version(&key, TABLE_BODY, bucket, object_key, row->seq);
    const enum errc rc = apply_body_get(a, &key, machine_scratch(a->m), &body);
    if (rc == ERRC_OK) {
        pack_queue_add(a, bucket, object_key, row, &body);
    }
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

enum errc pack_queue_version(const struct pack_queue_source *source, struct slice version_key, struct meta_row *ret_row)
{
    struct key key;
    struct current_record current;
    const size_t object_len = version_key.len - SEQ_BYTES;
    key_in_table(&key, TABLE_CURRENT, slice_of(version_key.data, object_len));
    enum errc rc = source->get(source->data, &key, source->value);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (record_current_decode(enc_slice(source->value), &current) != ERRC_OK) {
        return record_error(source->e, ERRC_CORRUPT, "a current version");
    }
    if (current.row.seq == ~load_be64(version_key.data + object_len)) {
        *ret_row = current.row;
        return ERRC_OK;
    }
    key_in_table(&key, TABLE_NONCURRENT, version_key);
    rc = source->get(source->data, &key, source->value);
    if (rc == ERRC_OK && record_row_decode(enc_slice(source->value), ret_row) != ERRC_OK) {
        return record_error(source->e, ERRC_CORRUPT, "an older version");
    }
    return rc;
}

enum errc pack_queue_judge(const struct pack_queue_source *source, struct slice inline_key, uint64_t *ret_size)
{
    struct key key;
    struct meta_row row = { .size = 0 };
    struct body_record body;
    *ret_size = 0;
    if (inline_key.len <= KEY_OBJECT_AT + SEQ_BYTES) {
        return record_error(source->e, ERRC_CORRUPT, "inline bytes: their key");
    }
    enum errc rc = pack_queue_version(source, inline_key, &row);
    if (rc != ERRC_OK || !row_suits(&row)) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    key_in_table(&key, TABLE_BODY, inline_key);
    rc = source->get(source->data, &key, source->value);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    if (record_body_decode(enc_slice(source->value), &body) != ERRC_OK) {
        return record_error(source->e, ERRC_CORRUPT, "a version's body");
    }
    *ret_size = body_suits(&body, row.size) ? row.size : 0;
    return ERRC_OK;
}

static enum errc state_get(void *data, const struct key *key, struct enc *value)
{
    return apply_get(data, key, value);
}

struct pack_queue_source pack_queue_source_of(struct apply *a, struct enc *value)
{
    return (struct pack_queue_source){ state_get, a, value, a->e };
}

enum errc pack_queue_fill(struct apply *a, struct slice inline_key, struct slice inline_value)
{
    const struct pack_queue_source source = pack_queue_source_of(a, machine_record(a->m));
    uint64_t size = 0;
    const enum errc rc = inline_value.len >= PACK_OBJECT_BYTES_MIN ? pack_queue_judge(&source, inline_key, &size) : ERRC_OK;
    if (rc == ERRC_OK && size > 0) {
        struct key key;
        struct enc *value = machine_record(a->m);
        pack_queue_key(&key, inline_key);
        record_u64_encode(value, size);
        apply_put(a, &key, value);
    }
    return rc;
}
