/*
 * key_wrap - an object's key under the key of its mode: the part of an envelope that may be replaced (docs/formats/encryption.md). Pure.
 */
#ifndef GATEWAY_KEYS_KEY_WRAP_H
#define GATEWAY_KEYS_KEY_WRAP_H

#include "gateway/data/object_seal.h"
#include "gateway/s3/s3_encryption.h"

#define KEY_WRAP_SALT_BYTES 16

struct key_wrap {
    enum sse_mode mode;
    bool bucket_key;
    struct slice cluster_blob;       /* SSE_S3, SSE_DSSE: names the cluster's key */
    struct slice arn, context, blob; /* SSE_KMS, SSE_DSSE: the KMS opens the blob */
    struct slice bytes;              /* all of it, once it is parsed */
};

/* Borrows the input. False: it is none, or a newer program's. */
MUST_CHECK bool key_wrap_parse(struct slice bytes, struct key_wrap *ret);
/* That of a version or upload; mode NONE: it is not sealed. False: as above. */
MUST_CHECK bool key_wrap_find(struct slice user_metadata, struct key_wrap *ret);

/* secret: the customer's key; else the cluster's and behind it that of the KMS, as far as the mode has them. salt: fresh random bytes. */
void key_wrap_close(const struct key_wrap *wrap, struct slice secret, const uint8_t salt[KEY_WRAP_SALT_BYTES], const struct object_key *key,
                    struct enc *out);
/* False: another secret, or a changed byte. Takes as long either way. */
MUST_CHECK bool key_wrap_open(const struct key_wrap *wrap, struct slice secret, struct object_key *ret_key);

#endif
