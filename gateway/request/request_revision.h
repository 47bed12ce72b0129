/*
 * request_revision - the headers of conditional edits to a bucket's documents (docs/reference/s3.md).
 */
#ifndef GATEWAY_REQUEST_REQUEST_REVISION_H
#define GATEWAY_REQUEST_REQUEST_REVISION_H

#include "gateway/request/handler_request.h"

/* Refuses a condition that is malformed, or that the operation would ignore. */
MUST_CHECK enum s3_error request_revision_check(struct request *r, bool is_supported);
/* Empty: the request is unconditional. */
struct slice request_revision_expected(const struct request *r);
/* Adds the revision of a stored document to the response. */
void request_revision_header(struct request *r, struct slice stored);

#endif
