/*
 * Small objects move between the metadata, where their bytes are inline, and extents that many of them share.
 *
 * A version's bytes never change, but a replica may take the seq of a deleted version. So packing also compares the nonce, and
 * unpacking recognizes a version by its place in the extent.
 */
#include "common/base/assert.h"
#include "common/base/bytes.h"
#include "common/base/level.h"
#include "common/base/mem.h"
#include "metadata/machine/pack_queue.h"

/* Strictly in the order of the map: none stands there twice. */
static bool in_order(const struct meta_objects_pack *cmd)
{
    struct key keys[2];
    for (uint32_t i = 0; i < cmd->count; i++) {
        const struct meta_packed *object = &cmd->objects[i];
        key_version(&keys[i % 2], TABLE_BODY, cmd->bucket_id, object->key, object->seq);
        if (object->length == 0 || object->key.len == 0 ||
            (i > 0 && slice_compare(key_slice(&keys[(i - 1) % 2]), key_slice(&keys[i % 2])) >= 0)) {
            return false;
        }
    }
    return cmd->count > 0;
}

static enum errc row_get(struct apply *a, uint64_t bucket, const struct meta_packed *object, struct enc *value, struct meta_row *ret_row)
{
    struct key key;
    const struct pack_queue_source source = pack_queue_source_of(a, value);
    key_version(&key, TABLE_BODY, bucket, object->key, object->seq);
    return pack_queue_version(&source, key_slice(&key), ret_row);
}

/* The version's data stand in the extent from now on, if they are inline. */
static enum errc object_pack(struct apply *a, const struct meta_objects_pack *cmd, const struct meta_packed *object, struct enc *value,
                             struct extent_use *use, struct extent_ref *refs)
{
    struct key key;
    struct body_record body;
    if (object->bytes.len > 0) { /* its nonce */
        struct meta_row row = { .seq = 0 };
        const enum errc found = row_get(a, cmd->bucket_id, object, value, &row);
        if (found != ERRC_OK || row.nonce != load_le64(object->bytes.data)) {
            return found == ERRC_NOT_FOUND ? ERRC_OK : found;
        }
    }
    key_version(&key, TABLE_BODY, cmd->bucket_id, object->key, object->seq);
    enum errc rc = apply_body_get(a, &key, value, &body);
    if (rc != ERRC_OK || body.data_kind != META_DATA_INLINE) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    ASSERT(use->ref_count < cmd->count); /* refs has so many places */
    struct enc encoded = ENC_INIT;
    struct extent_ref *ref = &refs[use->ref_count++];
    *ref = (struct extent_ref){ .extent = cmd->extent.id, .offset = object->offset, .length = object->length };
    use->size += object->length;
    record_refs_encode(&encoded, 1, ref);
    body.data_kind = META_DATA_EXTENTS;
    body.ref_count = 1;
    body.refs = enc_slice(&encoded);
    struct enc *record = machine_record(a->m);
    record_body_encode(record, &body);
    apply_put(a, &key, record);
    enc_free(&encoded);
    key_version(&key, TABLE_INLINE, cmd->bucket_id, object->key, object->seq);
    apply_delete(a, &key);
    pack_queue_remove(a, cmd->bucket_id, object->key, object->seq, object->length);
    return ERRC_OK;
}

enum errc apply_objects_pack(struct apply *a, const struct meta_objects_pack *cmd)
{
    struct enc *value = machine_scratch(a->m);
    struct extent extent = cmd->extent;
    struct extent_use use = { .session = cmd->session, .map_revision = cmd->map_revision, .extent_count = 1, .extents = &extent };
    if (!in_order(cmd)) {
        apply_outcome(a, META_INVALID);
        return ERRC_OK;
    }
    struct extent_ref *refs = mem_zalloc(cmd->count * sizeof(*refs));
    extent.packed = cmd->count;
    use.refs = refs;
    enum errc rc = ERRC_OK;
    for (uint32_t i = 0; rc == ERRC_OK && i < cmd->count; i++) {
        rc = object_pack(a, cmd, &cmd->objects[i], value, &use, refs);
    }
    if (rc == ERRC_OK && use.ref_count == 0) {
        apply_outcome(a, META_STALE);
    } else if (rc == ERRC_OK) {
        rc = extent_use(a, &use);
    }
    a->result.value = apply_ok(a) ? use.ref_count : 0;
    mem_free(refs);
    return rc;
}

static enum errc object_requeue(struct apply *a, uint64_t bucket, const struct meta_packed *object, const struct body_record *body)
{
    struct meta_row row = { .size = 0 };
    struct enc value = ENC_INIT;
    const enum errc rc = row_get(a, bucket, object, &value, &row);
    if (rc == ERRC_OK) {
        pack_queue_add(a, bucket, object->key, &row, body);
    }
    enc_free(&value);
    return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
}

/* The version's data are these bytes, if they stand there in the extent. */
static enum errc object_unpack(struct apply *a, const struct meta_objects_pack *cmd, const struct meta_packed *object, struct enc *value,
                               struct enc *unpacked)
{
    struct key key;
    struct body_record body;
    struct extent_ref ref;
    key_version(&key, TABLE_BODY, cmd->bucket_id, object->key, object->seq);
    enum errc rc = apply_body_get(a, &key, value, &body);
    if (rc != ERRC_OK || body.data_kind != META_DATA_EXTENTS || body.ref_count != 1) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    struct dec dec = dec_of(body.refs);
    extent_ref_decode(&dec, &ref);
    if (dec.failed) {
        return record_error(a->e, ERRC_CORRUPT, "references");
    }
    if (!extent_id_equal(ref.extent, cmd->extent.id) || ref.offset != object->offset || ref.length != object->length) {
        return ERRC_OK;
    }
    dec = dec_of(body.refs);
    rc = extent_drop(a, &dec, 1, DROP_MOVED);
    body.data_kind = META_DATA_INLINE;
    body.ref_count = 0;
    body.refs = SLICE_EMPTY;
    struct enc *record = machine_record(a->m);
    record_body_encode(record, &body);
    apply_put(a, &key, record);
    key_version(&key, TABLE_INLINE, cmd->bucket_id, object->key, object->seq);
    record = machine_record(a->m);
    record_bytes_encode(record, object->bytes);
    apply_put(a, &key, record);
    enc_bytes(unpacked, object->key);
    enc_uint(unpacked, object->seq);
    a->result.value++;
    return rc == ERRC_OK ? object_requeue(a, cmd->bucket_id, object, &body) : rc;
}

/* Until they are packed again, the emptied extent has the only copy of them that a restore can find (read_gc.c). */
static enum errc unpacked_note(struct apply *a, const struct meta_objects_pack *cmd, struct slice unpacked)
{
    struct extent_change *change;
    const enum errc rc = extent_find(a, cmd->extent.id, &change);
    if (rc == ERRC_OK && machine_level(a->m) >= LEVEL_MOVED_FROM) {
        change->unpacked_bucket = cmd->bucket_id;
        change->unpacked = unpacked;
    }
    return rc;
}

enum errc apply_objects_unpack(struct apply *a, const struct meta_objects_pack *cmd)
{
    struct enc *value = machine_scratch(a->m);
    struct enc *unpacked = machine_scratch(a->m);
    if (!in_order(cmd)) {
        apply_outcome(a, META_INVALID);
        return ERRC_OK;
    }
    enum errc rc = ERRC_OK;
    for (uint32_t i = 0; rc == ERRC_OK && i < cmd->count; i++) {
        rc = object_unpack(a, cmd, &cmd->objects[i], value, unpacked);
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    if (a->result.value == 0) {
        apply_outcome(a, META_STALE);
        return ERRC_OK;
    }
    return unpacked_note(a, cmd, enc_slice(unpacked));
}
