/* minio_extensions - recognizes what MinIO's clients add to S3, and refuses what Cairn would otherwise ignore. Pure. */
#ifndef GATEWAY_S3_MINIO_EXTENSIONS_H
#define GATEWAY_S3_MINIO_EXTENSIONS_H

#include "gateway/s3/s3_request.h"

#define SNOWBALL_HEADER        "x-amz-meta-snowball-auto-extract"
#define SNOWBALL_OPTION_PREFIX "x-amz-meta-minio-snowball-"

/* NotImplemented, according to minio_extensions.def. */
MUST_CHECK enum s3_error minio_extensions_check(const struct s3_request *request, struct s3_error_info *err);
bool minio_extensions_is_on(const struct s3_request *request, const char *header);
bool minio_extensions_wants_metadata(const struct s3_request *request);
bool minio_extensions_is_snowball(const struct s3_request *request);

#endif
