/*
 * object_record - what is stored with an object besides its bytes: from request headers to the record,
 * and from the record back to response headers.
 *
 * Thread: the request's loop.  Memory: the request's scratch arena.
 */
#ifndef GATEWAY_REQUEST_OBJECT_OBJECT_RECORD_H
#define GATEWAY_REQUEST_OBJECT_OBJECT_RECORD_H

#include "gateway/request/handler_request.h"

struct object_record {
    struct slice storage_class; /* empty: STANDARD */
    struct slice headers;       /* meta_pairs */
    struct slice user_metadata; /* meta_pairs */
};

/* Reads and checks all headers that an upload may carry; refuses what is not offered. */
MUST_CHECK enum s3_error object_record_read(struct request *r, struct object_record *ret_record);

/* Appends the pairs of a record's `headers` and `user_metadata`. */
void object_record_encode(const struct s3_object_headers *headers, struct enc *system, struct enc *user);

/* Could a request have brought these headers and this metadata? Of an envelope that was sealed elsewhere nobody has seen them yet. */
bool object_record_valid(const struct meta_body *body);

/* System headers of a copy that keeps its source's: all of them but the redirect, which is the request's own. */
struct slice object_record_inherit(struct request *r, const struct object_record *own, const struct meta_body *source);

/* If-Match and If-None-Match of a write. */
MUST_CHECK enum s3_error object_conditions_read(struct request *r, struct meta_conditions *ret);
/* Preconditions of a read. FAILED is answered. */
enum s3_condition_outcome object_condition_read(struct request *r, const struct s3_conditions *conditions, const struct meta_row *row);
bool object_conditions_any(const struct meta_conditions *conditions);
/* If-Match and If-None-Match of a write against what is there now: OK, NO_KEY or PRECONDITION, as the commit would decide. */
enum meta_outcome object_conditions_judge(const struct meta_conditions *conditions, const struct meta_object_reply *reply);
/* Where a delete was allowed for the object that is there, or because none is, it must not meet another: adds that to its conditions.
 * True: the client's own did not speak against what was there, so that a refusal says only that it has changed. */
bool object_conditions_bind(const struct access_check *check, struct meta_conditions *conditions);
/* The client's own conditions have not refused it: whether he may is to be decided anew. bound: object_conditions_bind()'s answer. */
bool object_delete_is_stale(const struct meta_conditions *own, bool bound, const struct meta_result *result);
#define DELETE_TRIES 4 /* then 503 */
/* Answers a refused commit: 412 names the condition, 404 where If-Match met nothing. */
void object_write_refused(struct request *r, const struct meta_conditions *conditions, enum meta_outcome outcome);

/* Row of a new version; etag is borrowed. */
struct meta_row object_row(struct request *r, const struct object_record *record, struct slice etag, uint64_t size,
                           const struct checksum_value *checksum);

/* Headers of GET and HEAD: system headers with overrides, user metadata, storage class. overrides may be NULL. */
void object_headers_write(struct request *r, const struct meta_row *row, const struct meta_body *body,
                          const struct s3_overrides *overrides);

/* versionId of the query (or of a copy source's text). InvalidArgument. An empty one counts as absent, but not of DeleteObject. */
MUST_CHECK enum s3_error object_version_read(struct request *r, bool *ret_has, struct meta_version_ref *ret_version);
MUST_CHECK enum s3_error object_version_parse(struct request *r, struct slice text, bool *ret_has,
                                              struct meta_version_ref *ret_version);

/* Version header of a write's result, where the bucket has ever had versioning. */
void object_version_header(struct request *r, const struct meta_result *result);
/* The same of PutObject and CompleteMultipartUpload, which do not name a null version (S3-SURFACE A4). */
void object_version_header_new(struct request *r, const struct meta_result *result);
/* The header that carries the user metadata with this stored name. Empty if the scratch arena is full. */
struct slice object_metadata_header(struct request *r, struct slice name);

#endif
