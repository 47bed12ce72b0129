#include "upkeep/pack_layout.h"

#include "common/base/bytes.h"
#include "common/base/mem.h"
#include "erasure/geometry.h"

#define CELL_BYTES (32u << 10)  /* a GET reads and checks a whole one */
#define BYTES_MIN (128u << 10)  /* more than an extent of whole copies has (data_config.copies_bytes_max) */
#define END_BYTES 4u

uint32_t pack_bytes(unsigned k)
{
    return k * CELL_BYTES > BYTES_MIN ? k * CELL_BYTES : BYTES_MIN;
}

void pack_begin(struct pack *pack, unsigned k)
{
    pack->bytes = pack_bytes(k);
    pack->cell_bytes = geometry_cell_bytes(pack->bytes, k);
    pack->count = 0;
    pack->full = false;
    pack->used = 0;
    mem_free(pack->data);
    pack->data = mem_zalloc(pack->bytes);
    enc_reset(&pack->entries);
}

bool pack_add(struct pack *pack, uint64_t seq, const struct meta_command *command)
{
    const struct meta_object_put *put = &command->object_put;
    struct slice bytes = put->body.inline_bytes;
    uint32_t offset = pack->used;
    uint32_t left = pack->cell_bytes - offset % pack->cell_bytes;
    offset += bytes.len > left ? left : 0;
    struct meta_command record = { .type = META_CMD_OBJECT_PUT, .import = command->import, .object_put = *put };
    struct enc encoded = ENC_INIT;
    size_t entries_before = pack->entries.len;
    record.object_put.body.data_kind = META_DATA_NONE;
    meta_command_encode(&encoded, &record);
    enc_uint(&pack->entries, offset);
    enc_uint(&pack->entries, bytes.len);
    enc_uint(&pack->entries, seq);
    enc_bytes(&pack->entries, enc_slice(&encoded));
    enc_free(&encoded);
    if (bytes.len > pack->cell_bytes || offset + bytes.len + pack->entries.len + END_BYTES > pack->bytes ||
        pack->count == PACKED_OBJECTS_MAX) {
        pack->entries.len = entries_before;
        pack->full = true;
        return false;
    }
    memcpy(pack->data + offset, bytes.data, bytes.len);
    pack->used = offset + (uint32_t)bytes.len;
    uint8_t *nonce = pack->nonces[pack->count];
    store_le64(nonce, put->row.nonce);
    pack->objects[pack->count++] = (struct meta_packed){
        .key = put->key, .seq = seq, .offset = offset, .length = (uint32_t)bytes.len, .bytes = slice_of(nonce, sizeof(pack->nonces[0]))
    };
    return true;
}

struct slice pack_finish(struct pack *pack)
{
    uint32_t end = pack->bytes - END_BYTES;
    memcpy(pack->data + end - pack->entries.len, pack->entries.data, pack->entries.len);
    store_le32(pack->data + end, (uint32_t)pack->entries.len);
    return slice_of(pack->data, pack->bytes);
}

void pack_done(struct pack *pack)
{
    mem_free(pack->data);
    enc_free(&pack->entries);
}

static enum errc entry_read(struct dec *dec, struct slice bytes, struct arena *arena, struct meta_packed *ret_object,
                            struct meta_command *ret_record)
{
    struct meta_command record;
    *ret_object = (struct meta_packed){ .offset = dec_uint32(dec) };
    ret_object->length = dec_uint32(dec);
    ret_object->seq = dec_uint(dec);
    struct slice encoded = dec_bytes(dec);
    if (dec->failed || ret_object->offset > bytes.len || ret_object->length > bytes.len - ret_object->offset) {
        return ERRC_CORRUPT;
    }
    enum errc rc = meta_command_decode(encoded, arena, &record);
    if (rc != ERRC_OK || record.type != META_CMD_OBJECT_PUT) {
        return rc != ERRC_OK ? rc : ERRC_CORRUPT;
    }
    *ret_record = record;
    ret_object->key = record.object_put.key;
    ret_object->bytes = slice_of(bytes.data + ret_object->offset, ret_object->length);
    return ERRC_OK;
}

enum errc pack_read(struct slice bytes, struct arena *arena, struct meta_objects_pack *ret, struct meta_command *ret_records)
{
    *ret = (struct meta_objects_pack){ .count = 0 };
    if (bytes.len < END_BYTES) {
        return ERRC_CORRUPT;
    }
    size_t end = bytes.len - END_BYTES;
    uint32_t entries = load_le32(bytes.data + end);
    if (entries > end) {
        return ERRC_CORRUPT;
    }
    struct meta_packed *objects = arena_zalloc(arena, PACKED_OBJECTS_MAX * sizeof(*objects));
    if (objects == NULL) {
        return ERRC_LIMIT;
    }
    ret->objects = objects;
    struct dec dec = dec_of(slice_of(bytes.data + end - entries, entries));
    enum errc rc = ERRC_OK;
    while (rc == ERRC_OK && dec_left(&dec) > 0) {
        struct meta_command record;
        rc = ret->count < PACKED_OBJECTS_MAX ? entry_read(&dec, bytes, arena, &objects[ret->count], &record) : ERRC_CORRUPT;
        if (rc == ERRC_OK) {
            ret->bucket_id = record.object_put.bucket_id;
            if (ret_records != NULL) {
                ret_records[ret->count] = record;
            }
            ret->count++;
        }
    }
    return rc;
}
