/*
 * s3_tag_header - x-amz-tagging of a write: tags as a URL query (S3-SURFACE 4.1, 4.9; AWS API_PutObject).
 *
 * Memory: views of the request or its arena.
 */
#ifndef GATEWAY_S3_TAG_HEADER_H
#define GATEWAY_S3_TAG_HEADER_H

#include "common/base/codec.h"
#include "gateway/s3/s3_request.h"
#include "gateway/s3/s3_tags.h"

/* No tags where the header is absent or empty. InvalidArgument: a broken escape, a key twice. Then as s3_tags_check():
 * InvalidTag, BadRequest for too many. */
MUST_CHECK enum s3_error s3_tag_header_read(const struct s3_request *request, struct s3_tag **ret, size_t *ret_count,
                                            struct s3_error_info *err);
void s3_tag_header_write(struct enc *out, const struct s3_tag *tags, size_t count);

#endif
