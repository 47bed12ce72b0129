/* The file of terms beside a log's archive. The input gets a valid checksum, and whatever decodes must encode to the same bytes. */
#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "metadata/log/log_archive.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct enc file = ENC_INIT, again = ENC_INIT;
    struct log_terms terms;
    enc_raw(&file, data, len);
    enc_u32(&file, crc32c(data, len));
    if (log_terms_decode(enc_slice(&file), &terms)) {
        ASSERT(terms.first_index > 0 && terms.first_index <= terms.runs[0].last_index);
        log_terms_encode(&again, &terms);
        ASSERT(slice_equal(enc_slice(&file), enc_slice(&again)));
        log_terms_free(&terms);
    }
    enc_free(&again);
    enc_free(&file);
    return 0;
}
