/*
 * Fuzz target: the list of storage classes and their tiers. What is accepted must be encoded to the same bytes.
 */
#include "common/base/assert.h"
#include "common/base/storage_class.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct storage_classes list;
    if (storage_classes_decode(slice_of(data, len), &list) == ERRC_OK) {
        struct enc again = ENC_INIT;
        storage_classes_encode(&again, &list);
        ASSERT(slice_equal(enc_slice(&again), slice_of(data, len)));
        enc_free(&again);
    }
    return 0;
}
