/*
 * acl_request - the ACL that a request asks for, in headers or as its document, as bytes to be stored (gateway/access/acl.h).
 *
 * Where ACLs are off (BucketOwnerEnforced) only what changes nothing is taken: AccessControlListNotSupported. Whether a public one is
 * blocked is access_check's business (headers) and acl_guard's (documents).
 * Thread: the request's loop.  Memory: the request's scratch arena.
 * Source: S3-SURFACE 4.14-4.16.
 */
#ifndef GATEWAY_REQUEST_ACCESS_ACL_REQUEST_H
#define GATEWAY_REQUEST_ACCESS_ACL_REQUEST_H

#include "gateway/access/acl.h"
#include "gateway/request/handler_request.h"

/* x-amz-acl and x-amz-grant-*: nothing to store where there is none, and for the private ACL. InvalidRequest: both. */
MUST_CHECK enum s3_error acl_headers_resolve(struct request *r, const struct acl_place *place, enum bucket_ownership ownership,
                                             struct slice *ret_acl);
/* Of PutBucketAcl and PutObjectAcl, in the headers or in r->body.document: what is wrong whatever the ACL is for. UnexpectedContent: both;
 * MissingSecurityHeader: neither. */
MUST_CHECK enum s3_error acl_body_check(struct request *r);
/* What to store, after acl_body_check(). */
MUST_CHECK enum s3_error acl_body_resolve(struct request *r, const struct acl_place *place, struct slice *ret_acl);

/* Who will own an object that this request writes into r->bucket; empty: the bucket's owner. */
struct slice acl_object_owner(const struct request *r);

/* Whom an answer names as the owner of an object (empty: the bucket's owner): where ACLs are off the bucket's owner owns them all. */
struct s3_owner acl_shown_owner(struct request *r, struct slice owner);

/* `next` runs unless the ACL is public and the bucket or its owner's account blocks those: 403. */
void acl_guard(struct request *r, struct slice acl, request_step *next);

/* AccessControlPolicy, answered. */
void acl_answer(struct request *r, struct slice acl, struct slice owner, bool hides_public, request_step *again);

/* Before an ACL is resolved: looks up whom its headers name, or its document. True: `again` runs when they are known. */
bool acl_grantees_await(struct request *r, request_step *again);

/* For a request whose only purpose is an ACL, in a bucket that ignores them. */
MUST_CHECK enum s3_error acl_ignored_refuse(struct request *r);

#endif
