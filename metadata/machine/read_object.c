/*
 * One version: its row, its body, and where the bytes of a range are.
 *
 * A range of a multipart version decodes the PART_LIST records that it touches and no others.
 * META_QRY_EXTENTS finds a version that was deleted while it is read: its body outlives it (apply_gc.c).
 */
#include "metadata/machine/read_object.h"
#include "common/base/assert.h"
#include "metadata/machine/migration_rows.h"

enum errc read_row(struct reader *r, uint64_t bucket, struct slice object_key, uint64_t seq, struct meta_row *ret_row)
{
    struct key key;
    struct current_record current;
    key_object(&key, TABLE_CURRENT, bucket, object_key);
    enum errc rc = read_get(r, &key, &r->row);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = record_current_decode(enc_slice(&r->row), &current);
    *ret_row = current.row;
    if (rc != ERRC_OK || current.row.seq == seq) {
        return rc == ERRC_OK ? ERRC_OK : record_error(r->e, rc, "a current version");
    }
    key_version(&key, TABLE_NONCURRENT, bucket, object_key, seq);
    rc = read_get(r, &key, &r->row);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = record_row_decode(enc_slice(&r->row), ret_row);
    return rc == ERRC_OK ? ERRC_OK : record_error(r->e, rc, "an older version");
}

enum errc read_alias(struct reader *r, uint64_t bucket, struct slice object_key, uint64_t nonce, uint64_t *seq)
{
    struct key key;
    key_alias(&key, bucket, object_key, *seq, nonce);
    enum errc rc = read_get(r, &key, &r->value);
    if (rc == ERRC_NOT_FOUND) { /* a salvaged version is found by its nonce alone */
        key_alias(&key, bucket, object_key, 0, nonce);
        rc = read_get(r, &key, &r->value);
    }
    return rc == ERRC_OK && record_alias_decode(enc_slice(&r->value), seq) != ERRC_OK ? record_error(r->e, ERRC_CORRUPT, "an alias") : rc;
}

static enum errc noncurrent_read(struct object_read *o, uint64_t seq)
{
    struct key key;
    struct reader *r = o->r;
    o->reply.outcome = META_NO_VERSION;
    if (seq == 0) {
        r->unsure = true;
        return ERRC_OK;
    }
    key_version(&key, TABLE_NONCURRENT, o->reply.bucket.id, r->query->key, seq);
    enum errc rc = read_get(r, &key, &r->row);
    if (rc == ERRC_NOT_FOUND) {
        r->unsure = true;
        return ERRC_OK;
    }
    struct meta_row row;
    if (rc == ERRC_OK) {
        rc = record_row_decode(enc_slice(&r->row), &row);
        if (rc != ERRC_OK) {
            return record_error(r->e, rc, "an older version");
        }
        if (meta_row_is(&row, &r->query->version)) {
            o->reply.row = row;
            o->reply.outcome = META_OK;
        }
    }
    return rc;
}

static enum errc version_read(struct object_read *o)
{
    struct key key;
    struct current_record current;
    struct reader *r = o->r;
    const struct meta_version_ref *ref = &r->query->version;
    bool by_version = r->query->has_version && (ref->null_version || ref->seq != 0);
    o->reply.outcome = by_version ? META_NO_VERSION : META_NO_KEY;
    key_object(&key, TABLE_CURRENT, o->reply.bucket.id, r->query->key);
    enum errc rc = read_get(r, &key, &r->row);
    if (rc == ERRC_NOT_FOUND) {
        return ERRC_OK;
    }
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = record_current_decode(enc_slice(&r->row), &current);
    if (rc != ERRC_OK) {
        return record_error(r->e, rc, "a current version");
    }
    if (by_version && !meta_row_is(&current.row, ref)) {
        uint64_t seq = ref->null_version ? current.null_seq : ref->seq;
        rc = noncurrent_read(o, seq);
        if (rc != ERRC_OK || o->reply.outcome == META_OK || ref->null_version) {
            return rc;
        }
        rc = read_alias(r, o->reply.bucket.id, r->query->key, ref->nonce, &seq);
        rc = rc == ERRC_OK ? noncurrent_read(o, seq) : rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
        r->unsure = o->reply.outcome != META_OK;
        return rc;
    }
    o->reply.row = current.row;
    o->reply.outcome = !by_version && current.row.delete_marker ? META_NO_KEY : META_OK;
    return ERRC_OK;
}

/* Replaces an answer that a migration's source may contradict. */
static enum errc finality_check(struct object_read *o)
{
    struct reader *r = o->r;
    const struct meta_query *query = r->query;
    const struct migration_rows rows = {
        .bucket = &o->reply.bucket, .kv = r->kv, .cached_only = r->cached_only, .value = &r->value, .e = r->e
    };
    const struct meta_row *row = o->reply.row.seq != 0 ? &o->reply.row : NULL;
    const bool by_version = query->has_version && (query->version.null_version || query->version.seq != 0);
    struct meta_migration migration;
    bool is_final;
    if (row != NULL && (by_version || !row->is_imported || o->reply.bucket.versioning == META_VERSIONING_UNSET)) {
        return ERRC_OK;
    }
    r->unsure = true; /* the key may have arrived since its row was read */
    enum errc rc = by_version ? migration_is_absent(&rows, query->key, &query->version, &is_final)
                              : migration_is_final(&rows, query->key, row, &is_final);
    if (rc != ERRC_OK || is_final) {
        return rc;
    }
    rc = migration_record_get(&rows, &migration);
    o->reply.outcome = migration.phase == META_MIGRATION_PREPARING ? META_MIGRATING : META_NOT_ARRIVED;
    o->reply.row = (struct meta_row){ .seq = 0 };
    return rc;
}

static enum errc body_read(struct object_read *o)
{
    struct key key;
    struct reader *r = o->r;
    key_version(&key, TABLE_BODY, o->reply.bucket.id, r->query->key, o->reply.row.seq);
    enum errc rc = o->size == UINT64_MAX ? read_get(r, &key, &r->body) : read_must(r, &key, &r->body);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = record_body_decode(enc_slice(&r->body), &o->body);
    if (rc != ERRC_OK) {
        return record_error(r->e, rc, "a version's body");
    }
    o->reply.body.data_kind = o->body.data_kind;
    o->reply.parts_count = (uint16_t)o->body.part_count;
    if (r->query->want_body) {
        o->reply.body.headers = o->body.headers;
        o->reply.body.user_metadata = o->body.user_metadata;
        o->reply.body.checksum = o->body.checksum;
    }
    return ERRC_OK;
}

/* Adds the references of the object, or of its part that begins at `base`; stops when the reply is full. */
static enum errc refs_read(struct object_read *o, struct slice refs, uint16_t part_number, uint64_t base)
{
    const uint64_t part_offset = base;
    struct dec dec = dec_of(refs);
    while (dec_left(&dec) > 0 && base < o->end && o->reply.extent_count < READ_EXTENTS_MAX) {
        struct extent_ref ref;
        extent_ref_decode(&dec, &ref);
        if (dec.failed) {
            return record_error(o->r->e, ERRC_CORRUPT, "references");
        }
        uint64_t after = base + ref.length;
        if (after > o->first) {
            struct meta_data_extent *data = &o->extents[o->reply.extent_count];
            uint64_t skip = o->first > base ? o->first - base : 0;
            uint64_t until = after < o->end ? after : o->end;
            enum errc rc = read_extent(o->r, ref.extent.bytes, &data->extent);
            if (rc == ERRC_OK && extent_is_tiered(&data->extent) && !o->r->query->skips_twins) {
                rc = read_twin(o->r, &data->extent);
            }
            if (rc != ERRC_OK) {
                return rc == ERRC_NOT_FOUND ? ERRC_CONFLICT : rc;
            }
            data->offset = ref.offset + skip;
            data->object_offset = base + skip;
            data->length = until - data->object_offset;
            data->part_number = part_number;
            data->part_offset = part_offset;
            data->key = ref.key;
            o->reply.extent_count++;
            o->reply.extents_until = until;
        }
        base = after;
    }
    return ERRC_OK;
}

/* The wanted bytes of inline data that stands at `base`. */
static void inline_read(struct object_read *o, struct slice bytes, uint64_t base)
{
    uint64_t skip = o->first > base ? o->first - base : 0;
    uint64_t until = base + bytes.len < o->end ? base + bytes.len : o->end;
    if (until > base + skip) {
        o->reply.inline_bytes = slice_of(bytes.data + skip, (size_t)(until - base - skip));
        o->reply.extents_until = until;
    }
}

enum errc read_object_part(struct object_read *o, const struct meta_part_ref *part, uint64_t base, bool *ret_more)
{
    struct key key;
    struct manifest_record manifest;
    struct reader *r = o->r;
    *ret_more = true;
    if (part->size == 0) {
        return ERRC_OK;
    }
    key_table_raw(&key, TABLE_MANIFEST, part->part_id, sizeof(part->part_id));
    enum errc rc = read_must(r, &key, &r->data);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = record_manifest_decode(enc_slice(&r->data), &manifest);
    if (rc != ERRC_OK) {
        return record_error(r->e, rc, "a manifest");
    }
    if (manifest.ref_count == 0) {
        *ret_more = false;
        if (o->reply.extent_count == 0) {
            inline_read(o, manifest.inline_bytes, base);
        }
        return ERRC_OK;
    }
    rc = refs_read(o, manifest.refs, part->number, base);
    *ret_more = o->reply.extent_count < READ_EXTENTS_MAX;
    return rc;
}

enum errc read_object_chunk(struct object_read *o, uint32_t chunk, struct enc *value, struct dec *ret_dec)
{
    struct key key;
    key_of_upload(&key, TABLE_PART_LIST, o->reply.bucket.id, o->body.upload_id);
    key_u32(&key, chunk);
    enum errc rc = read_must(o->r, &key, value);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = record_walk(enc_slice(value), ret_dec);
    return rc == ERRC_OK ? ERRC_OK : record_error(o->r->e, rc, "a part list");
}

/* A move to a tier records each part in its bundle. So body.parts gets those that the answer covers, which begin at part_offset. */
static enum errc part_describe(struct object_read *o, const struct meta_part_ref *part, uint64_t base, struct meta_part_ref **described)
{
    struct reader *r = o->r;
    struct meta_body *body = &o->reply.body;
    if (!r->query->skips_twins || !r->query->want_body || body->part_count == READ_EXTENTS_MAX) {
        return ERRC_OK;
    }
    if (*described == NULL) {
        body->parts = *described = arena_zalloc(r->arena, READ_EXTENTS_MAX * sizeof(**described));
        o->reply.part_offset = base;
    }
    const struct meta_part_ref copy = { .number = part->number,
                                        .size = part->size,
                                        .etag_md5 = arena_copy(r->arena, part->etag_md5),
                                        .checksum = arena_copy(r->arena, part->checksum) };
    if (*described == NULL || copy.etag_md5.data == NULL || copy.checksum.data == NULL) {
        return error_set(r->e, ERRC_LIMIT, "metadata query: too large");
    }
    (*described)[body->part_count++] = copy;
    return ERRC_OK;
}

static enum errc parts_read(struct object_read *o)
{
    uint64_t base;
    uint32_t chunks = (o->body.part_count + RECORD_PART_CHUNK - 1) / RECORD_PART_CHUNK;
    uint32_t chunk = record_chunk_find(&o->body, o->first, UINT32_MAX, &base);
    bool more = true;
    struct meta_part_ref *described = NULL;
    struct enc list = ENC_INIT;
    enum errc rc = ERRC_OK;
    for (; rc == ERRC_OK && more && chunk < chunks && base < o->end; chunk++) {
        struct dec dec;
        rc = read_object_chunk(o, chunk, &list, &dec);
        while (rc == ERRC_OK && more && dec_left(&dec) > 0 && base < o->end) {
            struct meta_part_ref part;
            meta_part_ref_decode(&dec, &part);
            if (dec.failed) {
                rc = record_error(o->r->e, ERRC_CORRUPT, "a part list");
            } else if (base + part.size > o->first) {
                rc = part_describe(o, &part, base, &described);
                if (rc == ERRC_OK) {
                    rc = read_object_part(o, &part, base, &more);
                }
            }
            base += part.size;
        }
    }
    enc_free(&list);
    return rc;
}

static enum errc part_found(struct object_read *o, const struct meta_part_ref *part, uint64_t base)
{
    o->reply.outcome = META_OK;
    o->reply.part_offset = base;
    o->reply.part_size = part->size;
    if (part->checksum.len > 0) {
        struct slice value = arena_copy(o->r->arena, part->checksum);
        if (value.data == NULL) {
            return error_set(o->r->e, ERRC_LIMIT, "metadata query: too large");
        }
        o->reply.part_checksum = (struct meta_checksum){ .algorithm = o->body.checksum.algorithm, .value = value };
    }
    return ERRC_OK;
}

/* Finds a part of the finished object: they count from 1, whatever numbers they were uploaded under (S3-SURFACE A3). */
static enum errc part_find(struct object_read *o, uint16_t number)
{
    uint64_t base;
    struct dec dec;
    o->reply.outcome = META_NO_PART;
    if (number > o->body.part_count) {
        return ERRC_OK;
    }
    uint32_t chunk = record_chunk_find(&o->body, UINT64_MAX, (number - 1u) / RECORD_PART_CHUNK, &base);
    enum errc rc = read_object_chunk(o, chunk, &o->r->value, &dec);
    for (uint32_t at = chunk * RECORD_PART_CHUNK + 1; rc == ERRC_OK && dec_left(&dec) > 0; at++) {
        struct meta_part_ref part;
        meta_part_ref_decode(&dec, &part);
        if (dec.failed) {
            return record_error(o->r->e, ERRC_CORRUPT, "a part list");
        }
        if (at == number) {
            return part_found(o, &part, base);
        }
        base += part.size;
    }
    return rc;
}

static enum errc part_select(struct object_read *o)
{
    uint16_t number = o->r->query->part_number;
    if (number == 0) {
        return ERRC_OK;
    }
    if (o->body.data_kind == META_DATA_PARTS) {
        enum errc rc = part_find(o, number);
        if (rc != ERRC_OK || o->reply.outcome != META_OK) {
            return rc;
        }
    } else if (number != 1) {
        o->reply.outcome = META_NO_PART;
        return ERRC_OK;
    } else {
        o->reply.part_size = o->reply.row.size;
    }
    uint64_t part_end = o->reply.part_offset + o->reply.part_size;
    o->first = o->first > o->reply.part_offset ? o->first : o->reply.part_offset;
    o->end = o->end < part_end ? o->end : part_end;
    return ERRC_OK;
}

static enum errc data_read(struct object_read *o)
{
    struct key key;
    struct slice bytes;
    enum errc rc;
    o->reply.extents_until = o->first;
    if (o->first >= o->end) {
        return ERRC_OK;
    }
    switch (o->body.data_kind) {
    case META_DATA_INLINE:
        key_version(&key, TABLE_INLINE, o->reply.bucket.id, o->r->query->key, o->reply.row.seq);
        rc = read_must(o->r, &key, &o->r->data);
        if (rc != ERRC_OK) {
            return rc;
        }
        rc = record_bytes_decode(enc_slice(&o->r->data), &bytes);
        if (rc != ERRC_OK) {
            return record_error(o->r->e, rc, "inline bytes");
        }
        inline_read(o, bytes, 0);
        return ERRC_OK;
    case META_DATA_EXTENTS:
        return refs_read(o, o->body.refs, 0, 0);
    case META_DATA_PARTS:
        return parts_read(o);
    default:
        return ERRC_OK;
    }
}

static enum errc content_read(struct object_read *o)
{
    const struct meta_query *query = o->r->query;
    bool data = query->want_data || query->type == META_QRY_EXTENTS;
    if (o->reply.row.delete_marker || (!data && !query->want_body && query->part_number == 0)) {
        return ERRC_OK;
    }
    uint64_t size = o->size;
    o->first = query->range_first;
    o->end = query->range_length < size - (o->first < size ? o->first : size) ? o->first + query->range_length : size;
    enum errc rc = body_read(o);
    if (rc == ERRC_OK) {
        rc = part_select(o);
    }
    if (rc == ERRC_OK && size <= INLINE_BYTES_MAX && meta_is_envelope(o->body.user_metadata)) { /* one tag may cover it all */
        o->first = 0;
        o->end = size;
    }
    if (rc == ERRC_OK && o->reply.outcome == META_OK && data) {
        rc = data_read(o);
    }
    return rc;
}

enum errc read_object_attributes(struct object_read *o)
{
    struct key key;
    struct reader *r = o->r;
    if (!o->reply.row.has_attributes || r->query->type == META_QRY_EXTENTS) {
        return ERRC_OK;
    }
    r->unsure = true; /* of the row, another state may be read than of these */
    key_version(&key, TABLE_ATTRIBUTES, o->reply.bucket.id, r->query->key, o->reply.row.seq);
    enum errc rc = read_must(r, &key, &r->attributes);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = record_attributes_decode(enc_slice(&r->attributes), &o->reply.attributes);
    return rc == ERRC_OK ? ERRC_OK : record_error(r->e, rc, "a version's attributes");
}

/* By bucket id, sequence and nonce: whatever became of the row and the bucket since. */
static bool is_of_body(const struct meta_query *query)
{
    return query->type == META_QRY_EXTENTS && query->bucket.len == 0 && query->part_number == 0 && query->has_version &&
           !query->version.null_version && query->version.seq != 0;
}

/* NOT_FOUND also if the seq now belongs to another version: a replica may take that of a deleted one. */
static enum errc own_content_read(struct object_read *o)
{
    const struct meta_query *query = o->r->query;
    const struct meta_object_reply unread = o->reply;
    struct meta_row row;
    enum errc rc = content_read(o);
    if (rc != ERRC_OK) {
        return rc;
    }
    rc = read_row(o->r, query->bucket_id, query->key, o->reply.row.seq, &row); /* last, so that it sees a change during the read */
    if (rc == ERRC_NOT_FOUND) { /* the body has outlived its version, unless both went just now */
        o->r->unsure = true;
        return ERRC_OK;
    }
    if (rc == ERRC_OK && row.nonce != query->version.nonce) {
        o->reply = unread;
        return ERRC_NOT_FOUND;
    }
    return rc;
}

static enum errc body_query(struct object_read *o)
{
    const struct meta_query *query = o->r->query;
    o->size = UINT64_MAX;
    o->reply.bucket.id = query->bucket_id;
    o->reply.row.seq = query->version.seq;
    o->reply.row.nonce = query->version.nonce;
    enum errc rc = own_content_read(o);
    if (rc == ERRC_NOT_FOUND) {
        o->reply.outcome = META_NO_VERSION;
        rc = ERRC_OK;
    }
    return rc;
}

enum errc read_object_query(struct reader *r)
{
    struct object_read o;
    o.r = r;
    o.reply = (struct meta_object_reply){ .index = r->index, .extents = o.extents };
    if (is_of_body(r->query)) {
        enum errc rc = body_query(&o);
        if (rc == ERRC_OK) {
            meta_object_reply_encode(r->reply, &o.reply);
        }
        return rc;
    }
    enum errc rc = read_bucket(r, &o.reply.bucket);
    if (rc == ERRC_NOT_FOUND) {
        o.reply.outcome = META_NO_BUCKET;
    } else if (rc != ERRC_OK) {
        return rc;
    } else {
        rc = version_read(&o);
        if (rc == ERRC_OK && meta_bucket_is_migrating(&o.reply.bucket)) {
            rc = finality_check(&o);
        }
        o.size = o.reply.row.size;
        if (rc == ERRC_OK && o.reply.outcome == META_OK) {
            rc = read_object_attributes(&o);
        }
        if (rc == ERRC_OK && o.reply.outcome == META_OK) {
            rc = content_read(&o);
        }
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    meta_object_reply_encode(r->reply, &o.reply);
    return ERRC_OK;
}
