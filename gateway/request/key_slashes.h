/* key_slashes - in a bucket that trims slashes, "/a//b" names the object "a/b", as in MinIO. Keys are trimmed before they are authorized.
 */
#ifndef GATEWAY_REQUEST_KEY_SLASHES_H
#define GATEWAY_REQUEST_KEY_SLASHES_H

#include "gateway/request/handler_request.h"

/* Returns whether it has changed the key. A key of slashes alone stays as it is, since an empty one would name the bucket. */
bool key_slashes_trim(struct request *r, const struct meta_bucket *bucket, struct slice *key);
/* Trims the request's own key. Only a key that begins with a slash costs a query. */
void key_slashes_then(struct request *r, request_step *next);

#endif
