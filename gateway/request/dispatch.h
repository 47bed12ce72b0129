/*
 * dispatch - the front door: ids, parse, route, authenticate, bucket check, handler.
 *
 * The order of checks is S3-SURFACE 1.10. Every request, also one for an operation that does not exist
 * here, is authenticated before anything is said about it.
 * Thread: the request's loop.
 */
#ifndef GATEWAY_REQUEST_DISPATCH_H
#define GATEWAY_REQUEST_DISPATCH_H

#include "common/http/http_request.h"

struct gateway;
/* A new request in the arena of HTTP, with its ids; nothing of it is parsed. */
struct request *dispatch_begin(struct gateway *gateway, struct http_request *http);

/* True, and the request is answered, when too many wait already. Costs next to nothing: before anything else is done for it. */
bool dispatch_overloaded(struct request *r);

/* Entries of struct http_handler; data is the gateway. */
void dispatch_request(void *data, struct http_request *http);
void dispatch_bad_request(void *data, enum http_bad_kind kind, const char *peer, struct arena *arena,
                          struct http_bad_reply *reply);

#endif
