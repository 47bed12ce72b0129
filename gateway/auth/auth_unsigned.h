/*
 * auth_unsigned - decides about the query parameters that a signature of version 2 does not cover (S3-SURFACE 2.10).
 *
 * Only those in its list reach a handler, so a new parameter or operation has no effect with version 2 until it is listed.
 */
#ifndef GATEWAY_AUTH_UNSIGNED_H
#define GATEWAY_AUTH_UNSIGNED_H

#include "gateway/s3/s3_request.h"

/* Removes the unlisted parameters from the request. AccessDenied or InvalidRequest if it would then mean something else. */
MUST_CHECK enum s3_error auth_unsigned_filter(struct s3_request *request, bool is_url, struct s3_error_info *err);

#endif
