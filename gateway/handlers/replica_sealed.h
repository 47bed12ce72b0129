/*
 * replica_sealed - PutObject, CreateMultipartUpload, UploadPart and ReplicateAttributes with S3_SEALED_HEADER: another Cairn brings a
 * version that stays sealed. Thread: the request's loop.
 */
#ifndef GATEWAY_HANDLERS_REPLICA_SEALED_H
#define GATEWAY_HANDLERS_REPLICA_SEALED_H

#include "gateway/request/handler_request.h"

/* NULL: the request is none of these. */
const struct handler *replica_sealed_handler(const struct s3_request *request);

#endif
