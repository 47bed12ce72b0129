/*
 * s3_etag - the ETag of an object or part, as 16 bytes and as text; pure.
 *
 * The bytes are an MD5, or opaque: eight random ones and eight zeros, which no MD5 has but one in 2^64. The text of opaque bytes ends in
 * "-0": clients know by a dash that an ETag is no MD5, and no upload has 0 parts.
 */
#ifndef GATEWAY_S3_S3_ETAG_H
#define GATEWAY_S3_S3_ETAG_H

#include "common/base/digest.h"

#include <stdbool.h>

#define S3_ETAG_BYTES 40 /* 32 digits, "-10000", terminator */

/* Random bytes become opaque ones. */
void s3_etag_make_opaque(uint8_t bytes[MD5_BYTES]);
/* Texts are without quotes. */
void s3_etag_single(const uint8_t bytes[MD5_BYTES], char text[S3_ETAG_BYTES]);
/* False: s3_etag_single() has not made it. */
bool s3_etag_single_parse(struct slice text, uint8_t ret_bytes[MD5_BYTES]);
bool s3_etag_is_md5(struct slice text);
bool s3_etag_is_of_parts(struct slice text);

/* The ETag of a multipart upload: the MD5 of its parts' bytes, made opaque where one of them is, and their number. */
struct s3_etag_fold {
    struct digest digest;
    unsigned count;
    bool is_opaque;
};

void s3_etag_fold_init(struct s3_etag_fold *fold);
void s3_etag_fold_part(struct s3_etag_fold *fold, const uint8_t bytes[MD5_BYTES]);
void s3_etag_fold_final(struct s3_etag_fold *fold, char text[S3_ETAG_BYTES]); /* ends it */

#endif
