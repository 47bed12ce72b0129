/* Any bytes as a block of S2, an encrypted value, and an encrypted file of MinIO's configuration. */
#include "common/base/assert.h"
#include "features/migration/disks/minio_crypto.h"
#include "features/migration/disks/s2_block.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t key[MINIO_KEY_BYTES] = { 1 };
    const struct slice input = slice_of(data, size);
    struct enc out = ENC_INIT;
    struct dec head = dec_of(input);
    ASSERT(!s2_block_decode(input, &out) || out.len == dec_uint(&head));
    ASSERT(!minio_crypto_value_open(key, "SSE-etag", input, &out));
    ASSERT(!minio_crypto_config_open(key, slice_str("config/config.json"), input, &out));
    enc_free(&out);
    return 0;
}
