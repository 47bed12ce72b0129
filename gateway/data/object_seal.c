#include "gateway/data/object_seal.h"

#include "common/base/bytes.h"
#include "common/base/digest.h"
#include "common/base/mem.h"

#include <string.h>

#define COUNTER_AT 8 /* in a nonce */
#define SMALL_NAME "bytes"
_Static_assert(WRAPPED_KEY_BYTES == AEAD_NONCE_BYTES + DATA_KEY_BYTES + AEAD_TAG_BYTES, "nonce, key, tag");

/* key_ref, part number, and where in that part the first byte of unit 0 would stand: the same for every piece of a reference. */
struct place {
    uint8_t bytes[16 + 2 + 8];
};

static uint32_t first_unit(const struct extent_transform *transform)
{
    return load_be32(transform->nonce_base + COUNTER_AT);
}

/* Byte `in_extent` of the extent is byte `in_part` of the part. */
static struct place place_of(const struct extent_transform *transform, uint64_t in_extent, uint16_t part_number, uint64_t in_part)
{
    struct place place;
    memcpy(place.bytes, transform->key_ref, sizeof(transform->key_ref));
    store_le16(place.bytes + 16, part_number);
    store_le64(place.bytes + 18, in_part - in_extent - (uint64_t)first_unit(transform) * SEALED_TEXT_BYTES); /* modulo 2^64 */
    return place;
}

static struct slice place_slice(const struct place *place)
{
    return slice_of(place->bytes, sizeof(place->bytes));
}

static void key_of_place(const struct object_key *key, const struct place *place, uint8_t ret_key[DATA_KEY_BYTES])
{
    hmac_sha256(slice_of(key->extents, sizeof(key->extents)), place_slice(place), ret_key);
}

void extent_key_derive(const struct object_key *key, const struct extent_transform *transform, uint16_t part_number, uint64_t offset,
                       uint8_t ret_key[DATA_KEY_BYTES])
{
    const struct place place = place_of(transform, 0, part_number, offset);
    key_of_place(key, &place, ret_key);
}

bool extent_key_find(const struct object_key *key, const struct meta_data_extent *ref, uint8_t ret_key[DATA_KEY_BYTES])
{
    const struct place place = place_of(&ref->extent.transform, ref->offset, ref->part_number, ref->object_offset - ref->part_offset);
    if (!ref->key.given) {
        key_of_place(key, &place, ret_key);
        return true;
    }
    const uint8_t *sealed = ref->key.bytes + AEAD_NONCE_BYTES;
    return aead_open_once(key->boxes, ref->key.bytes, place_slice(&place), slice_of(sealed, DATA_KEY_BYTES), sealed + DATA_KEY_BYTES,
                          ret_key);
}

bool extent_key_share(struct env *env, const struct object_key *from, const struct meta_data_extent *ref, const struct object_key *to,
                      uint16_t part_number, uint64_t offset, struct wrapped_key *ret)
{
    uint8_t data_key[DATA_KEY_BYTES];
    const struct place place = place_of(&ref->extent.transform, ref->offset, part_number, offset);
    uint8_t *sealed = ret->bytes + AEAD_NONCE_BYTES;
    ret->given = extent_key_find(from, ref, data_key);
    if (ret->given) {
        env_random(env, ret->bytes, AEAD_NONCE_BYTES);
        aead_seal_once(to->boxes, ret->bytes, place_slice(&place), slice_of(data_key, sizeof(data_key)), sealed, sealed + DATA_KEY_BYTES);
    }
    mem_wipe(data_key, sizeof(data_key));
    return ret->given;
}

void sealed_unit_nonce(const struct extent_transform *transform, uint64_t index, uint8_t ret_nonce[AEAD_NONCE_BYTES])
{
    memcpy(ret_nonce, transform->nonce_base, COUNTER_AT);
    store_be32(ret_nonce + COUNTER_AT, first_unit(transform) + (uint32_t)index);
}

struct meta_data_extent sealed_units_of(const struct meta_data_extent *ref, struct extent_transform *ret_transform)
{
    const uint64_t first = ref->offset / SEALED_TEXT_BYTES;
    const uint64_t end = (ref->offset + ref->length + SEALED_TEXT_BYTES - 1) / SEALED_TEXT_BYTES * SEALED_UNIT_BYTES;
    struct meta_data_extent units = { .extent = ref->extent, .offset = first * SEALED_UNIT_BYTES, .object_offset = ref->object_offset };
    units.length = (end < ref->extent.stored_bytes ? end : ref->extent.stored_bytes) - units.offset;
    units.extent.transform = (struct extent_transform){ .kind = TRANSFORM_NONE };
    units.extent.logical_bytes = ref->extent.stored_bytes;
    *ret_transform = ref->extent.transform;
    sealed_unit_nonce(&ref->extent.transform, first, ret_transform->nonce_base);
    return units;
}

void small_seal_close(struct env *env, struct object_seal *seal, struct slice text, uint8_t *target)
{
    seal->is_small = true;
    seal->size = text.len;
    env_random(env, seal->nonce, sizeof(seal->nonce));
    aead_seal_once(seal->key.boxes, seal->nonce, slice_str(SMALL_NAME), text, target, seal->tag);
}

bool small_seal_open(const struct object_seal *seal, struct slice sealed, uint8_t *target)
{
    return seal->is_small && sealed.len == seal->size &&
           aead_open_once(seal->key.boxes, seal->nonce, slice_str(SMALL_NAME), sealed, seal->tag, target);
}
