#include "gateway/data/unit_opener.h"

#include "gateway/data/object_seal.h"

#include <string.h>

#define UNITS_AT_ONCE 2 /* a cell's: small enough to be in the processor's cache still when it is sent */

/* Stored bytes to `target`: through the opener, or without one as they are. */
static void stored_take(const struct read_unit *unit, uint64_t at, uint64_t end, struct aead *opener, uint8_t *target)
{
    while (at < end) {
        struct buffer *ignored;
        const struct slice bytes = read_unit_piece(unit, geometry_piece_at(&unit->geometry, at, end - at), &ignored);
        if (opener != NULL) {
            aead_update(opener, bytes, target);
        } else {
            memcpy(target, bytes.data, bytes.len);
        }
        at += bytes.len;
        target += bytes.len;
    }
}

static bool one_open(const struct read_unit *unit, struct aead *opener, uint64_t index, struct buffer *buffer)
{
    uint8_t nonce[AEAD_NONCE_BYTES], tag[SEALED_TAG_BYTES];
    const uint64_t first = index * SEALED_UNIT_BYTES, left = unit->extent->stored_bytes - first;
    const uint64_t text_bytes = (left < SEALED_UNIT_BYTES ? left : SEALED_UNIT_BYTES) - SEALED_TAG_BYTES;
    sealed_unit_nonce(&unit->extent->transform, index, nonce);
    aead_begin(opener, nonce, SLICE_EMPTY);
    stored_take(unit, first, first + text_bytes, opener, buffer->data + buffer->len);
    stored_take(unit, first + text_bytes, first + text_bytes + sizeof(tag), NULL, tag);
    buffer->len += text_bytes;
    return aead_open_end(opener, tag);
}

bool unit_open(const struct read_unit *unit, struct aead *opener, uint64_t offset, uint64_t length, struct slice *ret_bytes,
               struct buffer **ret_buffer)
{
    const uint64_t first = offset / SEALED_TEXT_BYTES, skip = offset % SEALED_TEXT_BYTES;
    const uint64_t wanted = (skip + length + SEALED_TEXT_BYTES - 1) / SEALED_TEXT_BYTES;
    const uint64_t count = wanted < UNITS_AT_ONCE ? wanted : UNITS_AT_ONCE, left = unit->extent->logical_bytes - (offset - skip);
    struct buffer *buffer = buffer_new(left < count * SEALED_TEXT_BYTES ? left : count * SEALED_TEXT_BYTES);
    for (uint64_t i = 0; i < count; i++) {
        if (!one_open(unit, opener, first + i, buffer)) {
            buffer_unref(buffer);
            return false;
        }
    }
    *ret_bytes = slice_of(buffer->data + skip, buffer->len - skip < length ? buffer->len - skip : length);
    *ret_buffer = buffer;
    return true;
}
