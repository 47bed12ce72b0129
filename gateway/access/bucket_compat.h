/*
 * bucket_compat - the settings that make one bucket behave as MinIO's do (docs/reference/minio-exact.md). Pure.
 *
 * Each is a document, so the bucket's record shows whether it is set. Only the expiry has a value: seconds, in decimal.
 */
#ifndef GATEWAY_ACCESS_BUCKET_COMPAT_H
#define GATEWAY_ACCESS_BUCKET_COMPAT_H

#include "common/messages/metadata_messages.h"

#define COMPAT_SETTING "compat" /* the store's mode: {"minio": BOOL, "exact": BOOL} */

#define BUCKET_COMPAT_COUNT 4
#define BUCKET_COMPAT_DOCUMENTS                                                                                                            \
    (META_DOC_BIT(META_DOC_IGNORES_ACLS) | META_DOC_BIT(META_DOC_TRIMS_SLASHES) | META_DOC_BIT(META_DOC_MINIO_ACCESS) |                    \
     META_DOC_BIT(META_DOC_UPLOAD_EXPIRY))
#define UPLOAD_EXPIRY_DEFAULT_S  86400
#define UPLOAD_EXPIRY_MAX_S      (UINT64_C(3650) * 86400)
#define UPLOAD_EXPIRY_TEXT_BYTES 24

static inline bool bucket_has(const struct meta_bucket *bucket, enum meta_document_kind kind)
{
    return (bucket->documents & META_DOC_BIT(kind)) != 0;
}

/* 0 stands for the default. The result borrows `text`. */
struct slice upload_expiry_write(uint64_t expiry_ms, char text[UPLOAD_EXPIRY_TEXT_BYTES]);
/* 0: the value is invalid, and nothing expires. */
uint64_t upload_expiry_seconds(struct slice value);

/* Writes all the settings for a new bucket, and returns their number. */
uint32_t bucket_compat_documents(struct slice expiry, struct meta_document ret_documents[BUCKET_COMPAT_COUNT]);

#endif
