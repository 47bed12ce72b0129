/*
 * s3_encryption - what a request's headers and a bucket's configuration say about server-side encryption (S3-SURFACE 4.21, 4.29). Pure.
 */
#ifndef GATEWAY_S3_ENCRYPTION_H
#define GATEWAY_S3_ENCRYPTION_H

#include "gateway/s3/s3_request.h"

#define SSE_HEADER "x-amz-server-side-encryption"
#define SSE_SOURCE_HEADER "x-amz-copy-source-server-side-encryption"
#define SSE_CUSTOMER_KEY_BYTES 32
#define SSE_KEY_ID_BYTES_MAX 2048

/* The numbers are stored (docs/formats/encryption.md). */
enum sse_mode { SSE_NONE, SSE_S3, SSE_KMS, SSE_DSSE, SSE_CUSTOMER };

static inline bool sse_has_kms(enum sse_mode mode)
{
    return mode == SSE_KMS || mode == SSE_DSSE;
}
static inline bool sse_has_cluster_key(enum sse_mode mode)
{
    return mode == SSE_S3 || mode == SSE_DSSE;
}
/* The ETag is no MD5 of the bytes. */
static inline bool sse_hides_md5(enum sse_mode mode)
{
    return mode > SSE_S3;
}
const char *sse_algorithm(enum sse_mode mode); /* "aws:kms" */
const char *sse_name(enum sse_mode mode);      /* as inventories say it: "SSE-KMS", "NOT-SSE" */

struct s3_encryption { /* of a request; its owner wipes it */
    enum sse_mode mode;
    struct slice key_id;
    struct slice context_text, context; /* as sent, and decoded: it should be JSON */
    bool has_bucket_key, bucket_key;
    uint8_t customer_key[SSE_CUSTOMER_KEY_BYTES];
    struct slice customer_key_md5;      /* as sent */
};
/*
 * is_source  those of a copy's source
 * is_secure  the request has come over TLS, to us or to a proxy that is trusted
 * Errors     InvalidArgument, InvalidEncryptionAlgorithmError. No key is ever repeated in one
 */
MUST_CHECK enum s3_error s3_encryption_read(const struct s3_request *request, bool is_source, bool is_secure, struct s3_encryption *ret,
                                            struct s3_error_info *err);

struct s3_bucket_encryption {
    enum sse_mode mode;  /* of what asks for nothing; NONE: it has no default of its own */
    struct slice key_id;
    bool bucket_key;
    bool blocks_customer;
};
/* Of a stored configuration, which may be empty; the key's id in the arena. False: it cannot be read. */
MUST_CHECK bool s3_bucket_encryption_parse(struct slice document, struct arena *arena, struct s3_bucket_encryption *ret);
/* The configuration with AES256. */
void s3_bucket_encryption_write(struct enc *out, bool blocks_customer);

/* The body of UpdateObjectEncryption: key_id and bucket_key. MalformedXML, InvalidRequest. */
MUST_CHECK enum s3_error s3_encryption_update_read(struct arena *arena, struct slice body, struct s3_encryption *ret,
                                                   struct s3_error_info *err);

#endif
