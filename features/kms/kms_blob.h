/*
 * kms_blob - what a key of the KMS has sealed (docs/formats/keys.md).
 *
 *   1 | key id | version of its material | what a service outside has sealed | salt | box
 *
 * Each blob has a key of its own, so that no count of uses wears material out. Pure.
 */
#ifndef FEATURES_KMS_KMS_BLOB_H
#define FEATURES_KMS_KMS_BLOB_H

#include "features/kms/kms_name.h"

#define KMS_REMOTE_KEY_BYTES 32
#define KMS_REMOTE_BYTES_MAX 1024
#define KMS_SALT_BYTES 16
#define KMS_BLOB_RANDOM_BYTES (KMS_SALT_BYTES + SEALED_BOX_NONCE_BYTES)

/* Borrows the bytes. */
struct kms_blob {
    uint8_t key_id[KMS_ID_BYTES];
    uint32_t version;         /* from 1 */
    struct slice remote;      /* empty under a built-in key */
    struct slice head, box;   /* after kms_blob_parse() */
};

struct kms_blob_keys {
    uint8_t material[KMS_MATERIAL_BYTES];
    uint8_t remote[KMS_REMOTE_KEY_BYTES]; /* what `remote` holds; zeros under a built-in key */
};

bool kms_blob_parse(struct slice bytes, struct kms_blob *ret);
/* Both append. plain: a byte at least. */
void kms_blob_seal(const struct kms_blob *blob, const struct kms_blob_keys *keys, const uint8_t random[KMS_BLOB_RANDOM_BYTES],
                   struct slice context, struct slice plain, struct enc *out);
bool kms_blob_open(const struct kms_blob *blob, const struct kms_blob_keys *keys, struct slice context, struct enc *out);

#endif
