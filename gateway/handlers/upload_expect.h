/*
 * upload_expect - what the headers of CompleteMultipartUpload say of the object to be: its checksum, the type of that, its size.
 *
 * Thread: the request's loop.  Source: S3-SURFACE 4.4.
 */
#ifndef GATEWAY_HANDLERS_UPLOAD_EXPECT_H
#define GATEWAY_HANDLERS_UPLOAD_EXPECT_H

#include "gateway/request/handler_request.h"
#include "gateway/s3/s3_multipart.h"

struct upload_expect {
    enum checksum_type type;
    struct checksum_value value;
    bool has_size;
    uint64_t size;
};

/* After upload_body_prepare_document(): takes the checksum out of r->body.wanted, which is about the document from then on. */
MUST_CHECK enum s3_error upload_expect_read(struct request *r, struct upload_expect *ret);
/* InvalidRequest, BadDigest. */
MUST_CHECK enum s3_error upload_expect_check(struct request *r, const struct upload_expect *expect,
                                             const struct s3_multipart_rules *rules, const struct s3_completed *completed);

#endif
