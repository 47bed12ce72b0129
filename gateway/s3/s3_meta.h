/*
 * s3_meta - user metadata: x-amz-meta-* headers, RFC 2047 both ways, the 2 KB limit (S3-SURFACE 1.4).
 */
#ifndef GATEWAY_S3_META_H
#define GATEWAY_S3_META_H

#include "gateway/s3/s3_headers.h"

/* x-minio-meta-NAME is stored as x-amz-meta-cairn-minio-NAME, which every release, replica and mode can carry. */
#define S3_MINIO_META_PREFIX        "x-minio-meta-"
#define S3_MINIO_META_STORED_PREFIX "cairn-minio-"

/* Whether a header can carry the value without RFC 2047, as MinIO sends it. */
bool s3_meta_fits_header(struct slice value);

/* Undoes RFC 2047. Any other value stays as it is. False: the arena is full. */
bool s3_meta_decode(struct arena *arena, struct slice value, struct slice *ret_value);

/* Fills headers->meta and meta_count. MetadataTooLarge, InvalidArgument. */
MUST_CHECK enum s3_error s3_meta_read(const struct s3_request *request, struct s3_object_headers *headers,
                                      struct s3_error_info *err);

#endif
