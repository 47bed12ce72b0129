/* HeadBucket, GetBucketLocation, GetBucketVersioning: one answer each from the bucket record. */
#include "gateway/handlers/bucket_head.h"
#include "gateway/request/operations.h"

#include "common/base/assert.h"

void bucket_arn_header(struct request *r)
{
    char *arn = arena_format(&r->scratch, S3_BUCKET_ARN "%.*s", (int)r->s3.bucket.len, (const char *)r->s3.bucket.data);
    ASSERT(arn != NULL); /* of a fresh arena */
    request_header_str(r, "x-amz-bucket-arn", arn);
}

void bucket_head(struct request *r)
{
    request_header_str(r, "x-amz-access-point-alias", "false");
    bucket_arn_header(r);
    request_header_str(r, "Content-Type", "application/xml"); /* of no body, as on AWS */
    request_reply_empty(r, 200);
}

void bucket_location(struct request *r)
{
    s3_result_location(&r->out, r->bucket.region.len > 0 ? r->bucket.region : request_config(r)->s3.region);
    request_reply_xml(r, 200);
}

void bucket_versioning(struct request *r)
{
    enum s3_versioning versioning = S3_VERSIONING_UNSET;
    if (r->bucket.versioning == META_VERSIONING_ENABLED) {
        versioning = S3_VERSIONING_ENABLED;
    } else if (r->bucket.versioning == META_VERSIONING_SUSPENDED) {
        versioning = S3_VERSIONING_SUSPENDED;
    }
    struct slice asked;
    if (s3_value_get(&r->s3, S3_REPLICA_HEADER, &asked)) { /* by another Cairn, which learns what it talks to */
        request_header_u64(r, S3_REPLICA_HEADER, request_config(r)->origin + r->bucket.id);
    }
    s3_result_versioning(&r->out, versioning);
    request_reply_xml(r, 200);
}
