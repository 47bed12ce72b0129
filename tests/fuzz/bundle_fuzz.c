/* A bundle from a remote. Its input is tried as a whole bundle, and as an index whose checksum holds. */
#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "gateway/data/bundle.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void index_walk(const struct bundle_trailer *trailer, struct slice bytes)
{
    struct dec index = dec_of(bytes);
    struct bundle_entry entry;
    while (bundle_entry_next(&index, trailer, &entry)) {
        const struct meta_data_extent *reference = &entry.reference;
        struct meta_command record;
        struct arena arena;
        struct enc again = ENC_INIT;
        ASSERT(reference->extent.remote.offset + bundle_framed_bytes(reference->extent.stored_bytes) <= trailer->index_offset);
        ASSERT(reference->offset + reference->length <= reference->extent.logical_bytes);
        arena_init(&arena, 1u << 20);
        if (bundle_entry_record(&entry, &arena, &record) == ERRC_OK) { /* a salvage proposes it */
            record.type = META_CMD_OBJECT_ADOPT;
            record.object_put.extent_count = 1;
            record.object_put.extents = &reference->extent;
            meta_command_encode(&again, &record);
        }
        enc_free(&again);
        arena_done(&arena);
    }
    ASSERT(bundle_index_check(trailer, bytes) != ERRC_OK || dec_done(&index));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct bundle_trailer trailer;
    if (bundle_trailer_read(slice_of(data, len), (struct extent_id){ { 1 } }, len, &trailer) == ERRC_OK) {
        index_walk(&trailer, slice_of(data + trailer.index_offset, trailer.index_bytes));
    }
    trailer = (struct bundle_trailer){ .index_offset = EXTENT_BYTES_MAX, .index_bytes = (uint32_t)len, .index_crc = crc32c(data, len) };
    index_walk(&trailer, slice_of(data, len));
    return 0;
}
