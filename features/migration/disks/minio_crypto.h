/*
 * minio_crypto - decrypts what MinIO has encrypted under MINIO_KMS_SECRET_KEY (docs/formats/minio-disks.md). Any bytes are safe. Pure.
 */
#ifndef FEATURES_MIGRATION_DISKS_MINIO_CRYPTO_H
#define FEATURES_MIGRATION_DISKS_MINIO_CRYPTO_H

#include "features/migration/disks/xl_meta.h"
#include "gateway/s3/s3_encryption.h"

#define MINIO_KEY_BYTES     32
#define DARE_PAYLOAD_BYTES  (64u << 10)
#define DARE_OVERHEAD_BYTES 32u
#define DARE_PACKAGE_BYTES  (DARE_PAYLOAD_BYTES + DARE_OVERHEAD_BYTES)

enum sse_mode minio_crypto_mode(const struct xl_version *version);
/* For SSE_S3 and SSE_KMS. False: this master key has not encrypted the version, or its metadata is damaged. */
bool minio_crypto_object_key(const uint8_t master_key[MINIO_KEY_BYTES], struct slice bucket, struct slice name,
                             const struct xl_version *version, uint8_t ret_key[MINIO_KEY_BYTES]);
/* One package of DARE 2.0, the one with this number in its stream. Writes package.len - DARE_OVERHEAD_BYTES bytes. */
bool minio_crypto_package_open(const uint8_t key[MINIO_KEY_BYTES], uint32_t number, bool is_last, struct slice package, uint8_t *target);
/* An ETag or checksum, which has a key of its own for that `purpose`. Replaces the contents of `out`. */
bool minio_crypto_value_open(const uint8_t object_key[MINIO_KEY_BYTES], const char *purpose, struct slice sealed, struct enc *out);
/* A file of the configuration, at `path` below the system folder. Replaces the contents of `out`. */
bool minio_crypto_config_open(const uint8_t master_key[MINIO_KEY_BYTES], struct slice path, struct slice sealed, struct enc *out);

#endif
