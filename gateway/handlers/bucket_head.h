/*
 * bucket_head - HeadBucket, GetBucketLocation, GetBucketVersioning: one answer each from the bucket record; and the ARN that answers name.
 */
#ifndef GATEWAY_HANDLERS_BUCKET_HEAD_H
#define GATEWAY_HANDLERS_BUCKET_HEAD_H

#include "gateway/request/handler_request.h"

/* x-amz-bucket-arn of the request's bucket, in answers of CreateBucket and HeadBucket. */
void bucket_arn_header(struct request *r);

#endif
