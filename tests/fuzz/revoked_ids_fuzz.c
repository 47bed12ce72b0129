/* A storage node's file of removed gateways: any bytes can be read, and rewriting them keeps the list within twice their size. */
#include "common/base/assert.h"
#include "server/cluster/revoked_ids.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct id_table list = { 0 };
    struct enc file = ENC_INIT;
    revoked_ids_decode(&list, slice_of(data, size));
    (void)revoked_ids_age(&list, slice_of(data, size / 2), 1);
    revoked_ids_encode(&list, &file);
    ASSERT(file.len <= 2 * size);
    enc_free(&file);
    id_table_free(&list);
    return 0;
}
