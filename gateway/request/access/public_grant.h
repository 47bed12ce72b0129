/*
 * public_grant - records the buckets in which an ACL has granted public access, so that the status can tell an operator who expects MinIO
 * to ignore ACLs. Gateways may overwrite each other's entries, which the next such request restores.
 */
#ifndef GATEWAY_REQUEST_ACCESS_PUBLIC_GRANT_H
#define GATEWAY_REQUEST_ACCESS_PUBLIC_GRANT_H

#include "gateway/request/handler_request.h"

#include <jansson.h>

/* A JSON object from bucket ids to whether the operator has accepted the grants. */
#define PUBLIC_GRANTS_SETTING "public-grants"

/* Returns whether the entries have changed. An acceptance is never taken back, but the oldest entry gives way to the 257th. */
bool public_grant_enter(json_t *entries, uint64_t bucket_id, bool is_accepted);
/* Does nothing outside the MinIO modes, and never fails the request. */
void public_grant_note(struct request *r, request_step *next);

#endif
