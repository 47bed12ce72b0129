/*
 * object_attributes - what of a version can change without a new one: tags, retention, legal hold (S3-SURFACE 4.9, 4.10).
 *
 * Between S3's spelling (gateway/s3) and the metadata service's, and the way to the attributes of one version.
 * Thread: the request's loop.  Memory: the request's scratch arena.
 */
#ifndef GATEWAY_REQUEST_OBJECT_OBJECT_ATTRIBUTES_H
#define GATEWAY_REQUEST_OBJECT_OBJECT_ATTRIBUTES_H

#include "gateway/request/handler_request.h"
#include "gateway/s3/s3_lock.h"
#include "gateway/s3/s3_tags.h"

/* ---- writes of objects ---- */

/* Tags, ACL and lock that PutObject, CopyObject and CreateMultipartUpload ask for. InvalidRequest where the bucket has no lock. */
MUST_CHECK enum s3_error object_attributes_read(struct request *r, struct meta_attributes *ret);
/* PutObject of what will be locked must say what its bytes are: InvalidRequest without Content-MD5 or a checksum. */
MUST_CHECK enum s3_error object_lock_integrity(struct request *r, const struct meta_attributes *attributes);
/* Retention and holds, without tags and ACL. */
struct s3_lock object_lock_of(const struct meta_attributes *in);
struct meta_attributes object_lock_attributes(const struct s3_lock *lock);
/* x-amz-bypass-governance-retention: true */
bool object_lock_bypass(const struct request *r);
/* Headers of GET and HEAD, as far as the caller may ask for the same by operations of their own. */
void object_attributes_headers(struct request *r, const struct meta_attributes *attributes);

struct slice object_tags_encode(struct request *r, const struct s3_tag *tags, size_t count);
/* S3_OBJECT_TAGS_MAX at most. */
size_t object_tags_decode(struct slice pairs, struct s3_tag tags[S3_OBJECT_TAGS_MAX]);

/* ---- operations on the attributes of one version (versionId, or the current one) ---- */

/* `next` runs when there is such a version, with the answer in r->calls; x-amz-version-id is set where it is to be.
 * Uses r->state. */
void object_attributes_ask(struct request *r, request_step *next);
/* Changes `parts` (enum meta_version_part) and answers with `status`; tags are sealed if the version is. row: the version to change, about
 * which it has been decided; NULL: the one that the request means. */
void object_attributes_set(struct request *r, unsigned parts, const struct meta_attributes *attributes, const struct meta_row *row,
                           unsigned status);

/* 405: the operation named a delete marker (S3-SURFACE 4.8). */
void object_marker_refuse(struct request *r, const struct meta_row *marker);

#endif
