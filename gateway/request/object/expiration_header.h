/*
 * expiration_header - x-amz-expiration: when a lifecycle rule takes the current version away, and which one.
 *
 * Thread: the request's loop, after its access was decided (the bucket's rules come with that).
 */
#ifndef GATEWAY_REQUEST_OBJECT_EXPIRATION_HEADER_H
#define GATEWAY_REQUEST_OBJECT_EXPIRATION_HEADER_H

#include "gateway/request/handler_request.h"

/* Of a version that is current now. tags: meta_pairs. Nothing where no rule with days or a date is for it. */
void expiration_header(struct request *r, struct slice key, uint64_t size, uint64_t mtime_ms, struct slice tags);
/* Where size and tags are not at hand: nothing either if some rule asks for them. */
void expiration_header_unsized(struct request *r, struct slice key, uint64_t mtime_ms);
/* x-amz-abort-date and x-amz-abort-rule-id, if a rule aborts an upload to the request's key. */
void expiration_header_of_upload(struct request *r, uint64_t initiated_ms);

#endif
