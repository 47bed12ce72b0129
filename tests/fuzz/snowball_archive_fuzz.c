/* Fuzz target: the tar archive of a snowball upload. Accepted entries have valid keys below the prefix, and bytes inside the input. */
#include "common/base/assert.h"
#include "gateway/s3/s3_name.h"
#include "gateway/s3/snowball_archive.h"

#include <stdio.h>

#define BLOCK_BYTES    512
#define CHECKSUM_AT    148
#define CHECKSUM_BYTES 8
#define MAGIC_AT       257

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void tar_check(struct slice tar, const struct snowball_options *options)
{
    struct snowball_archive archive;
    struct s3_error_info err = S3_ERROR_INFO_INIT;
    const bool is_accepted = snowball_archive_read(&archive, tar, options, &err) == S3_ERROR_NONE;
    for (size_t i = 0; is_accepted && i < archive.count; i++) {
        const struct snowball_entry entry = snowball_archive_entry(&archive, i);
        ASSERT(s3_key_valid(entry.key) && slice_starts(entry.key, options->prefix));
        ASSERT(memmem(entry.key.data, entry.key.len, "/../", 4) == NULL);
        ASSERT(IMPLIES(options->trims_slashes, entry.key.data[0] != '/'));
        ASSERT(entry.bytes.len == 0 || (entry.bytes.data >= tar.data && entry.bytes.data + entry.bytes.len <= tar.data + tar.len));
    }
    snowball_archive_free(&archive);
}

/* Otherwise nearly every change to a header would be refused for its checksum. */
static void checksum_repair(uint8_t *header)
{
    unsigned sum = 0;
    memset(header + CHECKSUM_AT, ' ', CHECKSUM_BYTES);
    for (size_t i = 0; i < BLOCK_BYTES; i++) {
        sum += header[i];
    }
    (void)snprintf((char *)header + CHECKSUM_AT, CHECKSUM_BYTES, "%06o", sum & 0777777);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct enc repaired = ENC_INIT;
    enc_raw(&repaired, data, len);
    for (size_t at = 0; at + BLOCK_BYTES <= len; at += BLOCK_BYTES) {
        if (data[at + MAGIC_AT] == 'u') {
            checksum_repair(repaired.data + at);
        }
    }
    tar_check(slice_of(data, len), &(struct snowball_options){ .prefix = slice_str("folder/") });
    tar_check(enc_slice(&repaired), &(struct snowball_options){ .trims_slashes = true });
    enc_free(&repaired);
    return 0;
}
