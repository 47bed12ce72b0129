/*
 * One part of an upload and where its bytes are, while the upload is under way and after it has made a version.
 *
 * A version's body names the upload that it comes from. It is looked for among the versions of the key that are newer than the upload,
 * mostly the current one, and VERSIONS_MAX at most.
 */
#include "common/base/assert.h"
#include "common/base/bytes.h"
#include "common/base/checksum.h"
#include "metadata/machine/read_object.h"

#define VERSIONS_MAX 1000

/* The part, found; borrows what it was read from. */
struct part_found {
    struct meta_part_ref ref;
    uint8_t checksum_algorithm; /* of ref.checksum */
    struct slice user_metadata; /* of the upload or version */
};

/* ---- an upload under way ---- */

/* NOT_FOUND: there is no such upload. */
static enum errc upload_read(struct object_read *o, struct part_found *ret)
{
    struct key key;
    struct part_record part;
    struct meta_upload upload;
    struct reader *r = o->r;
    key_upload(&key, o->reply.bucket.id, r->query->key, r->query->upload_id);
    enum errc rc = read_get(r, &key, &r->row);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = record_upload_decode(enc_slice(&r->row), &upload);
    if (rc != ERRC_OK) {
        return record_error(r->e, rc, "an upload");
    }
    o->reply.row = upload.row;
    o->reply.row.etag = SLICE_EMPTY; /* who began it */
    o->reply.row.seq = 0;
    o->reply.attributes = upload.attributes;
    ret->user_metadata = upload.user_metadata;
    key_of_upload(&key, TABLE_PART, o->reply.bucket.id, r->query->upload_id);
    key_u16(&key, r->query->part_number);
    rc = read_get(r, &key, &r->body);
    if (rc == ERRC_NOT_FOUND) {
        o->reply.outcome = META_NO_PART;
        r->unsure = true; /* the upload may have been finished meanwhile */
        return ERRC_OK;
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = record_part_decode(enc_slice(&r->body), &part);
    if (rc != ERRC_OK) {
        return record_error(r->e, rc, "a part");
    }
    ret->ref = (struct meta_part_ref){ .number = part.part.number, .size = part.part.size, .etag_md5 = part.part.etag_md5,
                                       .checksum = part.part.checksum.value };
    memcpy(ret->ref.part_id, part.part_id, sizeof(ret->ref.part_id));
    ret->checksum_algorithm = part.part.checksum.algorithm;
    o->reply.row.mtime_ms = part.part.mtime_ms;
    return ERRC_OK;
}

/* ---- the version that it has made ---- */

/* The body of the version that the upload made, in r->body and o->body; *ret_seq 0: there is none. */
static enum errc body_find(struct object_read *o, uint64_t *ret_seq)
{
    struct reader *r = o->r;
    struct key first, end;
    struct kv_iterator *it;
    key_object(&first, TABLE_BODY, o->reply.bucket.id, r->query->key);
    key_version(&end, TABLE_BODY, o->reply.bucket.id, r->query->key, load_be64(r->query->upload_id)); /* older ones stand behind it */
    size_t seq_at = first.len;
    *ret_seq = 0;
    enum errc rc = read_walk(r, &first, &end, &it);
    if (rc != ERRC_OK) {
        return rc;
    }
    for (unsigned i = 0; rc == ERRC_OK && i < VERSIONS_MAX && *ret_seq == 0 && r->kv->vt->iterator_valid(it); i++) {
        struct slice key = r->kv->vt->iterator_key(it);
        enc_reset(&r->body);
        struct slice value = r->kv->vt->iterator_value(it);
        enc_raw(&r->body, value.data, value.len);
        rc = record_body_decode(enc_slice(&r->body), &o->body);
        if (rc != ERRC_OK) {
            rc = record_error(r->e, rc, "a version's body");
        } else if (o->body.data_kind == META_DATA_PARTS && memcmp(o->body.upload_id, r->query->upload_id, sizeof(o->body.upload_id)) == 0) {
            *ret_seq = ~load_be64(key.data + seq_at);
        } else {
            r->kv->vt->iterator_next(it);
        }
    }
    return read_walk_end(r, it, rc);
}

/* The chunk of the part list that would hold the part. */
static uint32_t chunk_of(const struct object_read *o)
{
    struct dec dec = dec_of(o->body.chunks);
    uint32_t found = 0;
    for (uint32_t i = 0; dec_left(&dec) > 0; i++) {
        uint64_t number = dec_uint(&dec);
        (void)dec_uint(&dec); /* where its bytes begin */
        if (dec.failed || number > o->r->query->part_number) {
            break;
        }
        found = i;
    }
    return found;
}

static enum errc listed_part_read(struct object_read *o, struct part_found *ret)
{
    struct dec dec;
    struct reader *r = o->r;
    enum errc rc = read_object_chunk(o, chunk_of(o), &r->value, &dec);
    o->reply.outcome = META_NO_PART;
    while (rc == ERRC_OK && dec_left(&dec) > 0 && o->reply.outcome == META_NO_PART) {
        meta_part_ref_decode(&dec, &ret->ref);
        rc = dec.failed ? ERRC_CORRUPT : ERRC_OK;
        if (rc == ERRC_OK && ret->ref.number == r->query->part_number) {
            o->reply.outcome = META_OK;
            ret->checksum_algorithm = o->body.checksum.algorithm;
            ret->user_metadata = o->body.user_metadata;
        }
    }
    return rc == ERRC_CORRUPT ? record_error(r->e, rc, "a part list") : rc;
}

static enum errc version_read(struct object_read *o, struct part_found *ret)
{
    uint64_t seq;
    o->reply.outcome = META_NO_UPLOAD;
    enum errc rc = body_find(o, &seq);
    if (rc != ERRC_OK || seq == 0) {
        o->r->unsure = true; /* it may have been finished since its record was looked for */
        return rc;
    }
    rc = read_row(o->r, o->reply.bucket.id, o->r->query->key, seq, &o->reply.row);
    if (rc == ERRC_NOT_FOUND) { /* it was deleted, and only the body is left */
        o->r->unsure = true;
        return ERRC_OK;
    }
    if (rc == ERRC_OK) {
        rc = read_object_attributes(o);
    }
    return rc == ERRC_OK ? listed_part_read(o, ret) : rc;
}

/* ---- both ---- */

static enum errc copy(struct reader *r, struct slice from, struct slice *ret)
{
    *ret = arena_copy(r->arena, from);
    return from.len == 0 || ret->data != NULL ? ERRC_OK : error_set(r->e, ERRC_LIMIT, "metadata query: too large");
}

static enum errc part_answer(struct object_read *o, const struct part_found *part)
{
    static const struct extent_id any;
    bool ignored;
    struct reader *r = o->r;
    const struct meta_query *query = r->query;
    struct meta_object_reply *reply = &o->reply;
    struct slice wanted = slice_of(query->extent.bytes, ID_BYTES);
    if (!extent_id_equal(query->extent, any) && !slice_equal(wanted, part->ref.etag_md5)) {
        reply->outcome = META_NO_PART;
        return ERRC_OK;
    }
    reply->row.size = part->ref.size;
    reply->part_size = part->ref.size;
    reply->body.user_metadata = meta_is_envelope(part->user_metadata) ? part->user_metadata : SLICE_EMPTY;
    reply->body.checksum.algorithm = CHECKSUM_MD5;
    enum errc rc = copy(r, part->ref.etag_md5, &reply->body.checksum.value);
    if (rc == ERRC_OK && part->ref.checksum.len > 0) {
        reply->part_checksum.algorithm = part->checksum_algorithm;
        rc = copy(r, part->ref.checksum, &reply->part_checksum.value);
    }
    o->first = query->range_first < part->ref.size ? query->range_first : part->ref.size;
    o->end = query->range_length < part->ref.size - o->first ? o->first + query->range_length : part->ref.size;
    reply->extents_until = o->first;
    return rc == ERRC_OK && query->want_data && o->first < o->end ? read_object_part(o, &part->ref, 0, &ignored) : rc;
}

enum errc read_part_query(struct reader *r)
{
    struct part_found part = { .checksum_algorithm = 0 };
    struct object_read o;
    o.r = r;
    o.reply = (struct meta_object_reply){ .index = r->index, .extents = o.extents };
    enum errc rc = read_bucket(r, &o.reply.bucket);
    if (rc == ERRC_NOT_FOUND) {
        o.reply.outcome = META_NO_BUCKET;
        rc = ERRC_OK;
    } else if (rc == ERRC_OK) {
        rc = upload_read(&o, &part);
        rc = rc == ERRC_NOT_FOUND ? version_read(&o, &part) : rc;
        rc = rc == ERRC_OK && o.reply.outcome == META_OK ? part_answer(&o, &part) : rc;
    }
    if (rc == ERRC_OK) {
        meta_object_reply_encode(r->reply, &o.reply);
    }
    return rc;
}
