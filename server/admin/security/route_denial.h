/*
 * route_denial - makes a Deny of an IAM or KMS action bind the admin route that has the same effect.
 *
 * The gate has already found an Allow of the route's cairn: action. This looks only for a Deny of the route's equivalents, on the resource
 * that the request names. It runs in the process that authenticated the caller, before the request is forwarded.
 * Thread: one that may wait.
 */
#ifndef SERVER_ADMIN_SECURITY_ROUTE_DENIAL_H
#define SERVER_ADMIN_SECURITY_ROUTE_DENIAL_H

#include "common/http/http_request.h"
#include "common/messages/cluster_messages.h"

struct service_context;

/* Returns 200; 403 if it is denied; 503 if that cannot be told. Not for root, whom nothing may lock out. `http` is the signed request. */
unsigned route_denial_check(struct service_context *process, const struct http_request *http, const char *access_key,
                            const struct admin_request *request, struct error *e);

#endif
