#include "gateway/data/bundle.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "common/base/digest.h"
#include "gateway/data/object_seal.h"

#define MAGIC           "CAIRNBDL"
#define MAGIC_BYTES     8
#define VERSION         1
#define ENTRY_BYTES_MAX (1u << 20) /* far more than the headers, tags and ACL of a version */

void bundle_name(struct cluster_id cluster, struct extent_id bundle, char ret_name[BUNDLE_NAME_BYTES])
{
    id_hex(cluster.bytes, ret_name);
    ret_name[ID_HEX_BYTES - 1] = '/';
    id_hex(bundle.bytes, ret_name + ID_HEX_BYTES);
}

/* ---- blocks ---- */

/* It covers the block's place too, so that intact bytes from another range or bundle do not pass. */
static uint32_t block_crc(struct extent_id extent, uint32_t number, const uint8_t *bytes, size_t len)
{
    uint8_t place[ID_BYTES + sizeof(number)];
    memcpy(place, extent.bytes, ID_BYTES);
    store_le32(place + ID_BYTES, number);
    return crc32c_update(crc32c(place, sizeof(place)), bytes, len);
}

bool bundle_blocks_open(struct extent_id extent, uint32_t first_block, uint8_t *framed, uint64_t stored_bytes)
{
    uint32_t number = first_block;
    for (uint64_t at = 0; at < stored_bytes; at += BUNDLE_BLOCK_BYTES) {
        const size_t len = stored_bytes - at < BUNDLE_BLOCK_BYTES ? stored_bytes - at : BUNDLE_BLOCK_BYTES;
        const uint8_t *block = framed + bundle_framed_bytes(at);
        if (block_crc(extent, number++, block, len) != load_le32(block + len)) {
            return false;
        }
        memmove(framed + at, block, len);
    }
    return true;
}

/* ---- writing ---- */

void bundle_builder_init(struct bundle_builder *builder, uint64_t tier, struct extent_id id)
{
    *builder = (struct bundle_builder){ .tier = tier, .id = id };
}

bool bundle_builder_has_room(const struct bundle_builder *builder)
{
    return builder->index.len + ENTRY_BYTES_MAX <= BUNDLE_INDEX_BYTES_MAX;
}

/* The same reference that VERSION_MOVE will make of `from`. */
static struct meta_data_extent reference_make(const struct bundle_builder *builder, struct extent_id id,
                                              const struct meta_data_extent *from)
{
    struct meta_data_extent reference = *from;
    reference.offset = 0;
    reference.extent = (struct extent){ .id = id,
                                        .code.matrix = MATRIX_TIERED,
                                        .logical_bytes = from->length,
                                        .stored_bytes = from->length,
                                        .remote = { builder->tier, builder->id, builder->bytes.len } };
    if (from->extent.transform.kind == TRANSFORM_SEALED) {
        reference.offset = from->offset % SEALED_TEXT_BYTES;
        reference.extent.stored_bytes = sealed_units_of(from, &reference.extent.transform).length;
        reference.extent.logical_bytes = sealed_logical_bytes(reference.extent.stored_bytes);
    }
    return reference;
}

/* Sets the reference's part, which an answer states only for encrypted extents. Returns zeros if the version has no parts. */
static struct meta_part_ref part_find(const struct meta_object_reply *version, struct meta_data_extent *reference)
{
    uint64_t offset = version->part_offset;
    for (uint32_t i = 0; i < version->body.part_count; i++) {
        const struct meta_part_ref *part = &version->body.parts[i];
        if (reference->object_offset - offset < part->size) {
            reference->part_number = part->number;
            reference->part_offset = offset;
            return *part;
        }
        offset += part->size;
    }
    return (struct meta_part_ref){ .number = 0 };
}

static void reference_encode(struct enc *enc, const struct meta_data_extent *reference)
{
    extent_ref_encode(enc, &(struct extent_ref){ reference->extent.id, reference->offset, reference->length, reference->key });
    extent_transform_encode(enc, &reference->extent.transform);
    enc_uint(enc, reference->extent.logical_bytes);
    enc_uint(enc, reference->extent.remote.offset);
    enc_uint(enc, reference->object_offset);
    enc_u16(enc, reference->part_number);
    enc_uint(enc, reference->part_offset);
}

static void record_encode(struct enc *enc, const struct bundle_source *source)
{
    const struct meta_object_reply *version = source->version;
    const struct meta_row *row = &version->row;
    struct meta_command command = { .type = META_CMD_OBJECT_PUT };
    struct enc record = ENC_INIT;
    command.object_put = (struct meta_object_put){
        .bucket_id = version->bucket.id,
        .key = source->key,
        .row = { .nonce = row->nonce,
                 .mtime_ms = row->mtime_ms,
                 .size = row->size,
                 .checksum_algorithm = row->checksum_algorithm,
                 .checksum_type = row->checksum_type,
                 .etag = row->etag,
                 .owner = row->owner },
        .body = { .headers = version->body.headers, .user_metadata = version->body.user_metadata, .checksum = version->body.checksum },
        .attributes = version->attributes,
    };
    if (row->is_imported) {
        command.import = (struct meta_import){ .given = true,
                                               .id = { meta_row_public_seq(row), row->nonce, row->null_version, row->foreign_id },
                                               .place = meta_row_place(row) };
    }
    meta_command_encode(&record, &command);
    enc_bytes(enc, enc_slice(&record));
    enc_free(&record);
}

struct extent bundle_extent_begin(struct bundle_builder *builder, struct extent_id id, const struct bundle_source *source)
{
    const struct meta_data_extent whole = { .length = source->version->row.size };
    const struct meta_data_extent *from = source->from != NULL ? source->from : &whole;
    struct meta_data_extent reference = reference_make(builder, id, from);
    const struct meta_part_ref part = part_find(source->version, &reference);
    struct enc *index = &builder->index;
    ASSERT(builder->extent.stored_bytes == 0);
    ASSERT(from->length > 0);
    builder->extent = reference.extent;
    builder->added_bytes = 0;
    reference_encode(index, &reference);
    enc_uint(index, source->wall_ms);
    enc_uint(index, source->version->row.seq);
    enc_uint(index, meta_row_public_seq(&source->version->row));
    enc_u16(index, source->version->parts_count);
    enc_bytes(index, part.etag_md5);
    enc_bytes(index, part.checksum);
    record_encode(index, source);
    ASSERT(index->len <= BUNDLE_INDEX_BYTES_MAX);
    return reference.extent;
}

void bundle_extent_append(struct bundle_builder *builder, struct slice bytes)
{
    ASSERT(bytes.len <= builder->extent.stored_bytes - builder->added_bytes);
    while (bytes.len > 0) {
        const uint32_t number = (uint32_t)(builder->added_bytes / BUNDLE_BLOCK_BYTES);
        const size_t held = builder->added_bytes % BUNDLE_BLOCK_BYTES;
        const size_t taken = bytes.len < BUNDLE_BLOCK_BYTES - held ? bytes.len : BUNDLE_BLOCK_BYTES - held;
        enc_raw(&builder->bytes, bytes.data, taken);
        builder->added_bytes += taken;
        bytes = slice_skip(bytes, taken);
        if (held + taken == BUNDLE_BLOCK_BYTES || builder->added_bytes == builder->extent.stored_bytes) {
            const uint8_t *block = builder->bytes.data + builder->bytes.len - (held + taken);
            enc_u32(&builder->bytes, block_crc(builder->extent.id, number, block, held + taken));
        }
    }
}

void bundle_extent_end(struct bundle_builder *builder)
{
    ASSERT(builder->added_bytes == builder->extent.stored_bytes);
    builder->extent.stored_bytes = 0;
}

struct slice bundle_builder_finish(struct bundle_builder *builder)
{
    struct enc *bytes = &builder->bytes;
    ASSERT(builder->extent.stored_bytes == 0);
    enc_raw(bytes, builder->index.data, builder->index.len);
    const size_t trailer_offset = bytes->len;
    enc_raw(bytes, MAGIC, MAGIC_BYTES);
    enc_u32(bytes, VERSION);
    enc_raw(bytes, builder->id.bytes, ID_BYTES);
    enc_u32(bytes, (uint32_t)builder->index.len);
    enc_u32(bytes, crc32c(builder->index.data, builder->index.len));
    enc_u32(bytes, crc32c(bytes->data + trailer_offset, bytes->len - trailer_offset));
    ASSERT(bytes->len - trailer_offset == BUNDLE_TRAILER_BYTES);
    return enc_slice(bytes);
}

void bundle_builder_done(struct bundle_builder *builder)
{
    enc_free(&builder->bytes);
    enc_free(&builder->index);
}

/* ---- reading the index ---- */

enum errc bundle_trailer_read(struct slice tail, struct extent_id id, uint64_t bundle_bytes, struct bundle_trailer *ret)
{
    if (tail.len < BUNDLE_TRAILER_BYTES || tail.len > bundle_bytes) {
        return ERRC_CORRUPT;
    }
    struct dec dec = dec_of(slice_skip(tail, tail.len - BUNDLE_TRAILER_BYTES));
    const struct slice magic = dec_raw(&dec, MAGIC_BYTES);
    const uint32_t version = dec_u32(&dec);
    dec_copy(&dec, ret->id.bytes, ID_BYTES);
    ret->index_bytes = dec_u32(&dec);
    ret->index_crc = dec_u32(&dec);
    if (!slice_equal_str(magic, MAGIC) || dec_u32(&dec) != crc32c(dec.data, BUNDLE_TRAILER_BYTES - BUNDLE_CRC_BYTES)) {
        return ERRC_CORRUPT;
    }
    if (version != VERSION) {
        return ERRC_FORMAT;
    }
    if (!extent_id_equal(ret->id, id) || ret->index_bytes > BUNDLE_INDEX_BYTES_MAX ||
        ret->index_bytes > bundle_bytes - BUNDLE_TRAILER_BYTES) {
        return ERRC_CORRUPT;
    }
    ret->index_offset = bundle_bytes - BUNDLE_TRAILER_BYTES - ret->index_bytes;
    return ERRC_OK;
}

static struct meta_data_extent reference_decode(struct dec *dec, struct extent_id bundle)
{
    struct extent_ref ref;
    extent_ref_decode(dec, &ref);
    struct meta_data_extent reference = { .extent = { .id = ref.extent, .code.matrix = MATRIX_TIERED, .remote.bundle = bundle },
                                          .offset = ref.offset,
                                          .length = ref.length,
                                          .key = ref.key };
    struct extent *extent = &reference.extent;
    extent_transform_decode(dec, &extent->transform);
    extent->logical_bytes = dec_uint32(dec);
    extent->stored_bytes = extent->transform.kind == TRANSFORM_SEALED ? sealed_stored_bytes(extent->logical_bytes) : extent->logical_bytes;
    extent->remote.offset = dec_uint32(dec);
    reference.object_offset = dec_uint(dec);
    reference.part_number = dec_u16(dec);
    reference.part_offset = dec_uint(dec);
    return reference;
}

static bool reference_is_valid(const struct meta_data_extent *reference, const struct bundle_trailer *trailer)
{
    const struct extent *extent = &reference->extent;
    return extent->transform.kind <= TRANSFORM_SEALED && extent->stored_bytes <= EXTENT_BYTES_MAX &&
           extent->remote.offset + bundle_framed_bytes(extent->stored_bytes) <= trailer->index_offset && reference->length > 0 &&
           reference->length <= extent->logical_bytes && reference->offset <= extent->logical_bytes - reference->length &&
           reference->object_offset <= INT64_MAX && reference->part_number <= PARTS_MAX &&
           reference->part_offset <= reference->object_offset;
}

bool bundle_entry_next(struct dec *index, const struct bundle_trailer *trailer, struct bundle_entry *ret)
{
    if (dec_left(index) == 0) {
        return false;
    }
    ret->reference = reference_decode(index, trailer->id);
    ret->moved_ms = dec_uint(index);
    ret->seq = dec_uint(index);
    ret->public_seq = dec_uint(index);
    ret->parts_count = dec_u16(index);
    ret->part_md5 = dec_bytes(index);
    ret->part_checksum = dec_bytes(index);
    ret->record = dec_bytes(index);
    index->failed = index->failed || !reference_is_valid(&ret->reference, trailer) || ret->parts_count > PARTS_MAX ||
                    ret->part_md5.len > MD5_BYTES || ret->part_checksum.len > CHECKSUM_BYTES_MAX;
    return !index->failed;
}

enum errc bundle_index_check(const struct bundle_trailer *trailer, struct slice index)
{
    struct dec dec = dec_of(index);
    struct bundle_entry entry;
    uint64_t end = 0;
    if (index.len != trailer->index_bytes || crc32c(index.data, index.len) != trailer->index_crc) {
        return ERRC_CORRUPT;
    }
    while (bundle_entry_next(&dec, trailer, &entry)) {
        if (entry.reference.extent.remote.offset != end) {
            return ERRC_CORRUPT;
        }
        end += bundle_framed_bytes(entry.reference.extent.stored_bytes);
    }
    return dec_done(&dec) && end == trailer->index_offset ? ERRC_OK : ERRC_CORRUPT;
}

enum errc bundle_entry_record(const struct bundle_entry *entry, struct arena *arena, struct meta_command *ret)
{
    const enum errc rc = meta_command_decode(entry->record, arena, ret);
    if (rc != ERRC_OK) {
        return rc == ERRC_LIMIT ? rc : ERRC_CORRUPT;
    }
    const bool is_valid = ret->type == META_CMD_OBJECT_PUT && ret->object_put.key.len > 0 &&
                          entry->reference.object_offset + entry->reference.length <= ret->object_put.row.size;
    return is_valid ? ERRC_OK : ERRC_CORRUPT;
}
