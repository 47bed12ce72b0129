/*
 * s3_acl - access control lists as requests and answers spell them: the XML document and the x-amz-grant-* headers.
 *
 * Grantees are kept as they were written; who they are is gateway/access/acl's business.
 * Memory: views of the request, or of the arena.
 * Source: S3-SURFACE 4.14; AWS "API_PutBucketAcl", "Access control list (ACL) overview".
 */
#ifndef GATEWAY_S3_ACL_H
#define GATEWAY_S3_ACL_H

#include "common/base/arena.h"
#include "common/base/codec.h"
#include "gateway/s3/s3_error.h"
#include "gateway/s3/s3_request.h"

#define S3_GRANTS_MAX 100

enum s3_permission { /* bits: FULL_CONTROL is all of them */
    S3_PERMISSION_READ = 1,
    S3_PERMISSION_WRITE = 2,
    S3_PERMISSION_READ_ACP = 4,
    S3_PERMISSION_WRITE_ACP = 8,
    S3_PERMISSION_FULL_CONTROL = 15,
};

const char *s3_permission_name(enum s3_permission permission); /* "READ_ACP" */

enum s3_grantee { S3_GRANTEE_ID, S3_GRANTEE_GROUP, S3_GRANTEE_EMAIL };

struct s3_grant {
    enum s3_grantee grantee;
    struct slice value;        /* canonical id, URI or address */
    struct slice display_name; /* of an answer; empty: left out */
    enum s3_permission permission;
};

struct s3_acl {
    struct slice owner_id;   /* empty: the document names none */
    struct slice owner_name; /* of an answer */
    struct s3_grant *grants;
    size_t grant_count;        /* at most S3_GRANTS_MAX */
};

/* AccessControlPolicy. Errors: MalformedACLError; MissingRequestBodyError and MaxMessageLengthExceeded as every document. */
MUST_CHECK enum s3_error s3_acl_read(struct arena *arena, struct slice body, struct s3_acl *ret, struct s3_error_info *err);
void s3_acl_write(struct enc *out, const struct s3_acl *acl);

/* The x-amz-grant-* headers; none: no grants. InvalidArgument. */
MUST_CHECK enum s3_error s3_acl_headers_read(const struct s3_request *request, struct s3_acl *ret, struct s3_error_info *err);

#endif
