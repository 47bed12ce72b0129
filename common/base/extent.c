#include "common/base/extent.h"

#include "common/base/assert.h"
#include "common/base/medium.h"

#define CLASS_M_STOPGAP 0x80u
#define CLASS_M_TWIN    0x40u
#define CLASS_M_MOVED   0x20u
#define CLASS_K_UPGRADE 0x40u
#define CLASS_K_PACKED 0x80u /* bit of the encoded class_k: `packed` stands at the end (level 2) */
#define OFFSET_HAS_KEY (UINT64_C(1) << 27) /* bit of the encoded offset of a reference: a wrapped key stands at its end (level 10) */

bool extent_code_valid(const struct extent_code *code)
{
    if (code->matrix == MATRIX_COPIES && code->k != 1) {
        return false;
    }
    return (code->matrix == MATRIX_COPIES || code->matrix == MATRIX_CAUCHY) && code->k >= 1 &&
           code->k <= CODE_K_MAX && code->m <= CODE_M_MAX && code->cell_bytes >= CELL_BYTES_UNIT &&
           code->cell_bytes <= CELL_BYTES_MAX && code->cell_bytes % CELL_BYTES_UNIT == 0;
}

static bool has_key(const struct extent_transform *transform)
{
    return transform->kind != TRANSFORM_NONE && transform->kind != TRANSFORM_COMPRESSED;
}

void extent_transform_encode(struct enc *enc, const struct extent_transform *transform)
{
    enc_u8(enc, transform->kind);
    if (has_key(transform)) {
        enc_raw(enc, transform->key_ref, sizeof(transform->key_ref));
        enc_raw(enc, transform->nonce_base, sizeof(transform->nonce_base));
    }
}

void extent_transform_decode(struct dec *dec, struct extent_transform *ret_transform)
{
    struct extent_transform *transform = ret_transform;
    *transform = (struct extent_transform){ .kind = dec_u8(dec) };
    if (has_key(transform)) {
        dec_copy(dec, transform->key_ref, sizeof(transform->key_ref));
        dec_copy(dec, transform->nonce_base, sizeof(transform->nonce_base));
    }
}

static void tiered_encode(struct enc *enc, const struct extent *extent)
{
    enc_raw(enc, extent->id.bytes, ID_BYTES);
    enc_u8(enc, MATRIX_TIERED);
    extent_transform_encode(enc, &extent->transform);
    enc_uint(enc, extent->logical_bytes);
    enc_uint(enc, extent->stored_bytes);
    enc_u64(enc, extent->remote.tier);
    enc_raw(enc, extent->remote.bundle.bytes, ID_BYTES);
    enc_uint(enc, extent->remote.offset);
    enc_uint(enc, extent->references);
}

/* What follows the matrix. */
static void tiered_decode(struct dec *dec, struct extent *extent)
{
    extent_transform_decode(dec, &extent->transform);
    extent->logical_bytes = dec_uint(dec);
    extent->stored_bytes = dec_uint(dec);
    extent->remote.tier = dec_u64(dec);
    dec_copy(dec, extent->remote.bundle.bytes, ID_BYTES);
    extent->remote.offset = dec_uint(dec);
    extent->references = dec_uint32(dec);
    dec->failed = dec->failed || extent->logical_bytes > EXTENT_BYTES_MAX || extent->stored_bytes > EXTENT_BYTES_MAX;
}

void extent_encode(struct enc *enc, const struct extent *extent)
{
    if (extent_is_tiered(extent)) {
        tiered_encode(enc, extent);
        return;
    }
    ASSERT(extent_code_valid(&extent->code));
    ASSERT(extent->stored_bytes <= EXTENT_BYTES_MAX || extent->transform.kind != 0);
    enc_raw(enc, extent->id.bytes, ID_BYTES);
    enc_u8(enc, extent->code.matrix);
    enc_u8(enc, extent->code.k);
    enc_u8(enc, extent->code.m);
    enc_uint(enc, extent->code.cell_bytes);
    extent_transform_encode(enc, &extent->transform);
    enc_uint(enc, extent->logical_bytes);
    enc_uint(enc, extent->stored_bytes);
    enc_uint(enc, extent->group);
    enc_uint(enc, extent->epoch);
    enc_raw(enc, extent->position, (size_t)extent->code.k + extent->code.m);
    enc_uint(enc, extent->missing);
    enc_u8(enc,
           (uint8_t)(extent->class_k | (extent->packed > 0 ? CLASS_K_PACKED : 0) | (extent_awaits_upgrade(extent) ? CLASS_K_UPGRADE : 0)));
    enc_u8(enc, (uint8_t)(extent->class_m | (extent->is_stopgap ? CLASS_M_STOPGAP : 0) | (extent->is_twin ? CLASS_M_TWIN : 0) |
                          (extent->was_moved_from ? CLASS_M_MOVED : 0)));
    enc_uint(enc, extent->references);
    if (extent->packed > 0) {
        enc_uint(enc, extent->packed);
    }
    if (extent_awaits_upgrade(extent)) {
        const uint8_t upgrade[] = { extent->upgrade.k, extent->upgrade.m, extent->upgrade.medium, extent->upgrade.as_copies };
        enc_raw(enc, upgrade, sizeof(upgrade));
    }
}

static void upgrade_decode(struct dec *dec, struct extent_upgrade *ret)
{
    ret->k = dec_u8(dec);
    ret->m = dec_u8(dec);
    ret->medium = dec_u8(dec);
    const uint8_t as_copies = dec_u8(dec);
    ret->as_copies = as_copies == 1;
    if (ret->k == 0 || ret->k > CODE_K_MAX || ret->m == 0 || ret->m > CODE_M_MAX || ret->medium >= MEDIUM_COUNT || as_copies > 1) {
        dec->failed = true;
    }
}

static bool extent_sizes_valid(const struct extent *extent)
{
    return extent->logical_bytes <= EXTENT_BYTES_MAX && extent->class_k <= CODE_K_MAX && extent->class_m <= CODE_M_MAX &&
           (extent->stored_bytes <= EXTENT_BYTES_MAX || extent->transform.kind != 0);
}

void extent_decode(struct dec *dec, struct extent *ret_extent)
{
    struct extent extent = { 0 };
    dec_copy(dec, extent.id.bytes, ID_BYTES);
    extent.code.matrix = dec_u8(dec);
    if (extent_is_tiered(&extent)) {
        tiered_decode(dec, &extent);
        *ret_extent = extent;
        return;
    }
    extent.code.k = dec_u8(dec);
    extent.code.m = dec_u8(dec);
    uint64_t cell_bytes = dec_uint(dec);
    extent.code.cell_bytes = cell_bytes <= CELL_BYTES_MAX ? (uint32_t)cell_bytes : 0;
    if (dec->failed || !extent_code_valid(&extent.code)) {
        dec->failed = true;
        *ret_extent = (struct extent){ 0 };
        return;
    }
    extent_transform_decode(dec, &extent.transform);
    extent.logical_bytes = dec_uint(dec);
    extent.stored_bytes = dec_uint(dec);
    extent.group = dec_uint32(dec);
    extent.epoch = dec_uint32(dec);
    dec_copy(dec, extent.position, (size_t)extent.code.k + extent.code.m);
    extent.missing = dec_uint32(dec);
    uint8_t class_k = dec_u8(dec);
    extent.class_k = class_k & (uint8_t) ~(CLASS_K_PACKED | CLASS_K_UPGRADE);
    const uint8_t class_m = dec_u8(dec);
    extent.class_m = class_m & (uint8_t) ~(CLASS_M_STOPGAP | CLASS_M_TWIN | CLASS_M_MOVED);
    extent.was_moved_from = (class_m & CLASS_M_MOVED) != 0;
    extent.is_twin = (class_m & CLASS_M_TWIN) != 0;
    extent.is_stopgap = (class_m & CLASS_M_STOPGAP) != 0;
    extent.references = dec_uint32(dec);
    if ((class_k & CLASS_K_PACKED) != 0) {
        extent.packed = dec_uint32(dec);
        dec->failed = dec->failed || extent.packed == 0;
    }
    if ((class_k & CLASS_K_UPGRADE) != 0) {
        upgrade_decode(dec, &extent.upgrade);
    }
    dec->failed = dec->failed || !extent_sizes_valid(&extent);
    *ret_extent = extent;
}

void extent_ref_encode(struct enc *enc, const struct extent_ref *ref)
{
    enc_raw(enc, ref->extent.bytes, ID_BYTES);
    enc_uint(enc, ref->offset | (ref->key.given ? OFFSET_HAS_KEY : 0));
    enc_uint(enc, ref->length);
    if (ref->key.given) {
        enc_raw(enc, ref->key.bytes, sizeof(ref->key.bytes));
    }
}

void extent_ref_decode(struct dec *dec, struct extent_ref *ret_ref)
{
    dec_copy(dec, ret_ref->extent.bytes, ID_BYTES);
    uint64_t offset = dec_uint(dec);
    ret_ref->offset = offset & ~OFFSET_HAS_KEY;
    ret_ref->length = dec_uint(dec);
    ret_ref->key = (struct wrapped_key){ .given = (offset & OFFSET_HAS_KEY) != 0 };
    if (ret_ref->key.given) {
        dec_copy(dec, ret_ref->key.bytes, sizeof(ret_ref->key.bytes));
    }
    if (ret_ref->offset > EXTENT_BYTES_MAX || ret_ref->length > EXTENT_BYTES_MAX - ret_ref->offset) {
        dec->failed = true;
    }
}

void extent_owner_encode(struct enc *enc, const struct extent_owner *owner)
{
    enc_u64(enc, owner->bucket_id);
    enc_bytes(enc, owner->key);
    enc_u64(enc, owner->session);
    enc_raw(enc, owner->upload_id, sizeof(owner->upload_id));
    enc_u16(enc, owner->part_number);
    enc_uint(enc, owner->object_offset);
    enc_u64(enc, owner->proposer_wall_ms);
}

void extent_owner_decode(struct dec *dec, struct extent_owner *ret_owner)
{
    ret_owner->bucket_id = dec_u64(dec);
    ret_owner->key = dec_bytes(dec);
    ret_owner->session = dec_u64(dec);
    dec_copy(dec, ret_owner->upload_id, sizeof(ret_owner->upload_id));
    ret_owner->part_number = dec_u16(dec);
    ret_owner->object_offset = dec_uint(dec);
    ret_owner->proposer_wall_ms = dec_u64(dec);
}
