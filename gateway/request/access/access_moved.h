/*
 * access_moved - the condition keys of a rename, which describe the object that is moved.
 *
 * A rename keeps the object's ACL, tags, class and encryption, and ignores headers that ask for others. A policy must therefore see
 * those of the object, as if a PUT had asked for them.
 * Thread: the request's loop. Values live in the request's arena of values.
 */
#ifndef GATEWAY_REQUEST_ACCESS_ACCESS_MOVED_H
#define GATEWAY_REQUEST_ACCESS_ACCESS_MOVED_H

#include "gateway/request/handler_request.h"

/* Does its ACL grant anything to others, in a bucket that has ACLs? */
bool access_moved_has_grants(const struct request *r, const struct meta_object_reply *moved);

/* The value of the key s3:HEADER, other than those of encryption. False: the object has none. */
bool access_moved_header(struct request *r, const struct meta_object_reply *moved, const char *header, struct slice *ret_value);

#endif
