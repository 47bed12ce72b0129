#include "common/messages/fields.h"

#include "common/base/assert.h"
#include "common/base/medium.h"

#include <string.h>

/* Does the row behind a WHEN? */
static bool counts(const struct field *field, const uint8_t *value)
{
    return *value >= field->least && *value <= field->most;
}

static unsigned flags_of(const struct field **at, const uint8_t *in)
{
    const struct field *field = *at;
    unsigned flags = 0;
    for (unsigned bit = 0; field[1].kind == FIELD_FLAG; field++, bit++) {
        flags |= (unsigned)in[field[1].at] << bit;
    }
    *at = field;
    return flags;
}

static void items_encode(struct enc *enc, const struct field *field, const uint8_t *items, uint32_t count)
{
    ASSERT(field->kind == FIELD_ARRAY || count <= field->most);
    enc_uint(enc, count);
    for (uint32_t i = 0; i < count; i++) {
        fields_encode(enc, field->part, items + (size_t)i * field->item_bytes);
    }
}

static void packed_encode(struct enc *enc, const struct field *field, struct slice items, uint32_t count)
{
    ASSERT(count <= field->most && items.len == (size_t)count * field->item_bytes);
    enc_uint(enc, count);
    enc_raw(enc, items.data, items.len);
}

static void table_encode(struct enc *enc, const struct field *field, const uint8_t *in)
{
    for (; field->kind != FIELD_END; field++) {
        const void *at = in + field->at;
        const void *count = in + field->count_at;
        switch ((enum field_kind)field->kind) {
        case FIELD_U8:
        case FIELD_BOOL:
            enc_u8(enc, *(const uint8_t *)at);
            break;
        case FIELD_U8_MEDIUM:
            medium_encode_after(enc, *(const uint8_t *)at, in[field->count_at]);
            break;
        case FIELD_U64:
            enc_u64(enc, *(const uint64_t *)at);
            break;
        case FIELD_UINT16:
            enc_uint(enc, *(const uint16_t *)at);
            break;
        case FIELD_UINT32:
            enc_uint(enc, *(const uint32_t *)at);
            break;
        case FIELD_UINT64:
            enc_uint(enc, *(const uint64_t *)at);
            break;
        case FIELD_RAW:
            enc_raw(enc, at, field->most);
            break;
        case FIELD_BYTES:
            enc_bytes(enc, *(const struct slice *)at);
            break;
        case FIELD_FLAGS:
            enc_u8(enc, (uint8_t)flags_of(&field, in));
            break;
        case FIELD_PART:
            fields_encode(enc, field->part, at);
            break;
        case FIELD_ARRAY:
            items_encode(enc, field, *(const uint8_t *const *)at, *(const void *const *)at != NULL ? *(const uint32_t *)count : 0);
            break;
        case FIELD_LIST:
            items_encode(enc, field, at, *(const uint32_t *)count);
            break;
        case FIELD_PACKED:
            packed_encode(enc, field, *(const struct slice *)at, *(const uint32_t *)count);
            break;
        case FIELD_WHEN:
            field += counts(field, at) ? 0 : 1;
            break;
        case FIELD_FLAG: /* of FLAGS */
        case FIELD_IMPLIED:
        case FIELD_CHECK:
        case FIELD_END:
            break;
        }
    }
}

void fields_encode(struct enc *enc, const struct fields *fields, const void *in)
{
    if (fields->encode != NULL) {
        fields->encode(enc, in);
    } else {
        table_encode(enc, fields->table, in);
    }
}

/* What a part takes at least: a count that the rest of the input can't hold allocates nothing. */
static uint64_t least_bytes(const struct fields *fields)
{
    static const uint8_t of_kind[] = {
        [FIELD_U8] = 1,     [FIELD_BOOL] = 1,      [FIELD_U64] = 8,   [FIELD_UINT16] = 1, [FIELD_UINT32] = 1,
        [FIELD_UINT64] = 1, [FIELD_BYTES] = 1,     [FIELD_FLAGS] = 1, [FIELD_ARRAY] = 1,  [FIELD_LIST] = 1,
        [FIELD_PACKED] = 1, [FIELD_U8_MEDIUM] = 1, [FIELD_CHECK] = 0,
    };
    uint64_t bytes = fields->least_bytes;
    for (const struct field *field = fields->table; field != NULL && field->kind != FIELD_END; field++) {
        if (field->kind == FIELD_RAW) {
            bytes += field->most;
        } else if (field->kind == FIELD_PART) {
            bytes += least_bytes(field->part);
        } else {
            bytes += of_kind[field->kind];
        }
        field += field->kind == FIELD_WHEN ? 1 : 0;
    }
    return bytes;
}

static void flags_decode(struct dec *dec, const struct field **at, uint8_t *ret)
{
    const struct field *field = *at;
    unsigned flags = dec_u8(dec);
    for (; field[1].kind == FIELD_FLAG; field++, flags >>= 1) {
        ret[field[1].at] = flags & 1;
    }
    dec->failed = dec->failed || flags != 0;
    *at = field;
}

static void items_decode(struct fields_input *in, const struct field *field, uint8_t *ret)
{
    uint64_t count = dec_uint(&in->dec);
    if (count > field->most || count * least_bytes(field->part) > dec_left(&in->dec)) {
        in->dec.failed = true;
    }
    if (count == 0 || in->dec.failed) {
        return;
    }
    uint8_t *items = ret + field->at;
    if (field->kind == FIELD_ARRAY) {
        items = arena_zalloc(in->arena, count * field->item_bytes);
        in->full = items == NULL;
        in->dec.failed = in->full;
        *(void **)(void *)(ret + field->at) = items;
    }
    if (items != NULL) {
        *(uint32_t *)(void *)(ret + field->count_at) = (uint32_t)count;
        for (uint64_t i = 0; i < count; i++) {
            fields_decode_step(in, field->part, items + i * field->item_bytes);
        }
    }
}

static void table_decode(struct fields_input *in, const struct field *field, uint8_t *ret)
{
    struct dec *dec = &in->dec;
    for (; field->kind != FIELD_END; field++) {
        void *at = ret + field->at;
        uint64_t value = 0;
        switch ((enum field_kind)field->kind) {
        case FIELD_U8:
            value = dec_u8(dec);
            *(uint8_t *)at = (uint8_t)value;
            dec->failed = dec->failed || value < field->least || value > field->most;
            break;
        case FIELD_U8_MEDIUM:
            *(uint8_t *)at = medium_decode_after(dec, (uint8_t)field->least, (uint8_t)field->most, ret + field->count_at);
            break;
        case FIELD_BOOL:
            value = dec_u8(dec);
            *(bool *)at = value != 0;
            dec->failed = dec->failed || value > field->most;
            break;
        case FIELD_U64:
            *(uint64_t *)at = dec_u64(dec);
            break;
        case FIELD_UINT16:
            value = dec_uint(dec);
            *(uint16_t *)at = (uint16_t)value;
            dec->failed = dec->failed || value > UINT16_MAX;
            break;
        case FIELD_UINT32:
            *(uint32_t *)at = dec_uint32(dec);
            break;
        case FIELD_UINT64:
            *(uint64_t *)at = dec_uint(dec);
            break;
        case FIELD_RAW:
            dec_copy(dec, at, field->most);
            break;
        case FIELD_BYTES:
            *(struct slice *)at = dec_bytes(dec);
            value = ((struct slice *)at)->len;
            dec->failed = dec->failed || value < field->least || value > field->most;
            break;
        case FIELD_FLAGS:
            flags_decode(dec, &field, ret);
            break;
        case FIELD_PART:
            fields_decode_step(in, field->part, at);
            break;
        case FIELD_ARRAY:
        case FIELD_LIST:
            items_decode(in, field, ret);
            break;
        case FIELD_PACKED:
            value = dec_uint32(dec);
            *(uint32_t *)(void *)(ret + field->count_at) = (uint32_t)value;
            *(struct slice *)at = dec_raw(dec, value * field->item_bytes);
            dec->failed = dec->failed || value > field->most;
            break;
        case FIELD_WHEN:
            field += counts(field, at) ? 0 : 1;
            break;
        case FIELD_IMPLIED:
            *(bool *)at = true;
            break;
        case FIELD_CHECK:
            dec->failed = dec->failed || !field->check(ret);
            break;
        case FIELD_FLAG: /* of FLAGS */
        case FIELD_END:
            break;
        }
    }
}

void fields_decode_step(struct fields_input *in, const struct fields *fields, void *ret)
{
    if (fields->decode != NULL) {
        fields->decode(&in->dec, ret);
    } else {
        table_decode(in, fields->table, ret);
    }
}

enum errc fields_decode_end(const struct fields_input *in)
{
    return in->full ? ERRC_LIMIT : dec_done(&in->dec) ? ERRC_OK : ERRC_CORRUPT;
}

enum errc fields_decode(struct slice input, struct arena *arena, const struct fields *fields, void *ret, size_t bytes)
{
    struct fields_input in = { dec_of(input), arena, false };
    memset(ret, 0, bytes);
    fields_decode_step(&in, fields, ret);
    return fields_decode_end(&in);
}

void fields_decode_part(struct dec *dec, const struct fields *fields, void *ret)
{
    struct fields_input in = { *dec, NULL, false };
    fields_decode_step(&in, fields, ret);
    *dec = in.dec;
}
