/*
 * replica_request - a write that brings a version of another bucket: PutObject, CompleteMultipartUpload and DeleteObject with a manifest
 * in S3_REPLICA_HEADER. The handler goes its usual way, and its command carries r->replica (request_command_send()).
 *
 * Thread: the request's loop.
 */
#ifndef GATEWAY_REQUEST_OBJECT_REPLICA_REQUEST_H
#define GATEWAY_REQUEST_OBJECT_REPLICA_REQUEST_H

#include "gateway/request/handler_request.h"

struct replica_request {
    struct meta_replica replica;
    bool is_mirror; /* the caller is root, and the other site */
};

/* Before the operation is authorized: lets conditions see the tags and the lock in the header's manifest. */
void replica_request_preview(struct request *r);
/* After the operation was allowed. Sets r->replica where there is a manifest. InvalidArgument, AccessDenied. */
MUST_CHECK enum s3_error replica_request_read(struct request *r);
MUST_CHECK enum s3_error replica_request_take(struct request *r, struct slice manifest); /* likewise, of one that came in the body */
/* InvalidArgument for headers that would satisfy a policy's conditions and then be ignored. */
MUST_CHECK enum s3_error replica_request_headers_check(struct request *r);
/* Answers ReplicateAttributes, whose command was the newest call. */
void replica_request_merged(struct request *r);
/*
 * Is it root's, with S3_MIRROR_HEADER? Then its commands are marked as a mirror's, which only a stand-by takes: so no policy need judge
 * it a second time, that the first site's client has passed.
 */
bool replica_request_mirror_mark(struct request *r);
/* Encodes the command that shards record. Salvage restores the replica of a migrated version as an import, with its id. */
void replica_request_footer(const struct request *r, const struct meta_command *record, struct enc *ret_footer);

#endif
