#include "gateway/handlers/replica_parcel.h"

#include "common/base/bytes.h"
#include "common/base/checksum.h"
#include "common/base/hex.h"
#include "gateway/s3/s3_multipart.h"

#define PARCEL_VERSION 1

void parcel_label_encode(struct enc *out, const struct parcel_label *in)
{
    enc_u8(out, PARCEL_VERSION);
    enc_bytes(out, in->envelope);
    enc_bytes(out, in->keys);
    enc_bytes(out, in->manifest);
    enc_bytes(out, in->etag_md5);
    enc_u8(out, in->checksum.algorithm);
    enc_u8(out, in->checksum.type);
    enc_u16(out, in->checksum.parts);
    enc_bytes(out, in->checksum.value);
    enc_uint(out, in->count);
    for (uint32_t i = 0; i < in->count; i++) {
        const struct parcel_piece *piece = &in->pieces[i];
        extent_transform_encode(out, &piece->transform);
        enc_uint(out, piece->stored_bytes);
        enc_uint(out, piece->offset);
        enc_uint(out, piece->length);
        enc_bytes(out, slice_of(piece->key.bytes, piece->key.given ? sizeof(piece->key.bytes) : 0));
    }
}

/* No unit is without text, and none without a byte that is referred to. */
static bool units_fit(const struct parcel_piece *piece)
{
    if (piece->stored_bytes > EXTENT_BYTES_MAX || (piece->stored_bytes - 1) % SEALED_UNIT_BYTES < SEALED_TAG_BYTES ||
        piece->offset >= SEALED_TEXT_BYTES || piece->length > EXTENT_BYTES_MAX) {
        return false;
    }
    const uint64_t end = piece->offset + piece->length, logical_bytes = sealed_logical_bytes(piece->stored_bytes);
    return end <= logical_bytes && (end - 1) / SEALED_TEXT_BYTES == (logical_bytes - 1) / SEALED_TEXT_BYTES;
}

static bool piece_decode(struct dec *dec, bool is_alone, struct parcel_piece *ret)
{
    extent_transform_decode(dec, &ret->transform);
    ret->stored_bytes = dec_uint(dec);
    ret->offset = dec_uint(dec);
    ret->length = dec_uint(dec);
    const struct slice key = dec_bytes(dec);
    ret->key = (struct wrapped_key){ .given = key.len == sizeof(ret->key.bytes) };
    if (ret->key.given) {
        memcpy(ret->key.bytes, key.data, key.len);
    }
    if (ret->length == 0 || ret->stored_bytes == 0) {
        return false;
    }
    if (ret->transform.kind == TRANSFORM_NONE) {
        return is_alone && key.len == 0 && ret->offset == 0 && ret->length == ret->stored_bytes && ret->length <= INLINE_BYTES_MAX;
    }
    return ret->transform.kind == TRANSFORM_SEALED && (key.len == 0 || ret->key.given) && units_fit(ret);
}

static bool checksum_fits(const struct meta_checksum *in)
{
    if (in->algorithm >= CHECKSUM_KIND_COUNT || in->type > 1 || in->parts > PARTS_MAX) {
        return false;
    }
    return in->value.len == 0 || in->value.len == checksum_bytes((enum checksum_kind)in->algorithm);
}

static bool envelope_fits(struct slice bytes)
{
    struct meta_envelope envelope;
    return bytes.len == 0 || (meta_envelope_split(bytes, &envelope) && envelope.wrap.len <= META_WRAP_BYTES_MAX &&
                              envelope.contents.len <= PARCEL_CONTENTS_BYTES_MAX);
}

bool parcel_label_decode(struct slice bytes, struct parcel_piece room[EXTENT_REFS_MAX], struct parcel_label *ret)
{
    struct dec dec = dec_of(bytes);
    bool fits = dec_u8(&dec) == PARCEL_VERSION;
    *ret = (struct parcel_label){ .pieces = room };
    ret->envelope = dec_bytes(&dec);
    ret->keys = dec_bytes(&dec);
    ret->manifest = dec_bytes(&dec);
    ret->etag_md5 = dec_bytes(&dec);
    ret->checksum.algorithm = dec_u8(&dec);
    ret->checksum.type = dec_u8(&dec);
    ret->checksum.parts = dec_u16(&dec);
    ret->checksum.value = dec_bytes(&dec);
    ret->count = dec_uint32(&dec);
    fits = fits && ret->count <= EXTENT_REFS_MAX;
    for (uint32_t i = 0; fits && i < ret->count; i++) {
        fits = piece_decode(&dec, ret->count == 1, &room[i]);
    }
    return fits && dec_done(&dec) && checksum_fits(&ret->checksum) && envelope_fits(ret->envelope) &&
           parcel_logical_bytes(ret) <= S3_PUT_BYTES_MAX;
}

uint64_t parcel_stored_bytes(const struct parcel_label *label)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < label->count; i++) {
        bytes += label->pieces[i].stored_bytes;
    }
    return bytes;
}

uint64_t parcel_logical_bytes(const struct parcel_label *label)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < label->count; i++) {
        bytes += label->pieces[i].length;
    }
    return bytes;
}

void parcel_header_write(struct slice label, char ret_text[PARCEL_HEADER_BYTES])
{
    uint8_t bytes[sizeof(uint32_t) + SHA256_BYTES];
    store_be32(bytes, (uint32_t)label.len);
    sha256_once(label.data, label.len, bytes + sizeof(uint32_t));
    hex_encode(bytes, sizeof(bytes), ret_text);
}

size_t parcel_header_read(struct slice text)
{
    uint8_t bytes[sizeof(uint32_t) + SHA256_BYTES];
    const bool is_read = text.len == PARCEL_HEADER_BYTES - 1 && hex_decode((const char *)text.data, text.len, bytes);
    return is_read && load_be32(bytes) <= PARCEL_LABEL_BYTES_MAX ? load_be32(bytes) : 0;
}

void parcel_keys_key(struct slice root_secret, uint8_t ret_key[SEALED_BOX_KEY_BYTES])
{
    hmac_sha256(root_secret, slice_str("cairn site keys"), ret_key);
}
