#include "gateway/s3/s3_etag.h"

#include "common/base/hex.h"

#include <stdio.h>
#include <string.h>

#define DIGITS (2 * MD5_BYTES)
#define RANDOM_BYTES 8
#define OPAQUE_END "-0"

static bool is_opaque(const uint8_t bytes[MD5_BYTES])
{
    static const uint8_t zeros[MD5_BYTES - RANDOM_BYTES];
    return memcmp(bytes + RANDOM_BYTES, zeros, sizeof(zeros)) == 0;
}

void s3_etag_make_opaque(uint8_t bytes[MD5_BYTES])
{
    memset(bytes + RANDOM_BYTES, 0, MD5_BYTES - RANDOM_BYTES);
}

void s3_etag_single(const uint8_t bytes[MD5_BYTES], char text[S3_ETAG_BYTES])
{
    hex_encode(bytes, MD5_BYTES, text);
    if (is_opaque(bytes)) {
        memcpy(text + DIGITS, OPAQUE_END, sizeof(OPAQUE_END));
    }
}

bool s3_etag_single_parse(struct slice text, uint8_t ret_bytes[MD5_BYTES])
{
    return text.len >= DIGITS && hex_decode((const char *)text.data, DIGITS, ret_bytes) &&
           slice_equal_str(slice_skip(text, DIGITS), is_opaque(ret_bytes) ? OPAQUE_END : "");
}

bool s3_etag_is_md5(struct slice text)
{
    uint8_t bytes[MD5_BYTES];
    return text.len == DIGITS && s3_etag_single_parse(text, bytes);
}

bool s3_etag_is_of_parts(struct slice text)
{
    return text.len > DIGITS && !slice_equal_str(slice_skip(text, DIGITS), OPAQUE_END);
}

void s3_etag_fold_init(struct s3_etag_fold *fold)
{
    *fold = (struct s3_etag_fold){ .count = 0 };
    digest_init(&fold->digest, DIGEST_MD5);
}

void s3_etag_fold_part(struct s3_etag_fold *fold, const uint8_t bytes[MD5_BYTES])
{
    digest_update(&fold->digest, bytes, MD5_BYTES);
    fold->count++;
    fold->is_opaque = fold->is_opaque || is_opaque(bytes);
}

void s3_etag_fold_final(struct s3_etag_fold *fold, char text[S3_ETAG_BYTES])
{
    uint8_t bytes[MD5_BYTES];
    digest_final(&fold->digest, bytes);
    digest_done(&fold->digest);
    if (fold->is_opaque) {
        s3_etag_make_opaque(bytes);
    }
    hex_encode(bytes, MD5_BYTES, text);
    (void)snprintf(text + DIGITS, S3_ETAG_BYTES - DIGITS, "-%u", fold->count); /* 10,000 at most */
}
