/*
 * quota_check - what a gateway does about quotas: it says which one has refused a write, and spares a hopeless upload its body.
 *
 * Quotas are decided by the metadata service, at commit. What is asked here before may let pass what is refused there.
 * Thread: the request's loop.  Memory: the request's scratch arena.
 */
#ifndef GATEWAY_REQUEST_ACCESS_QUOTA_CHECK_H
#define GATEWAY_REQUEST_ACCESS_QUOTA_CHECK_H

#include "gateway/request/handler_request.h"

#define QUOTA_CHECK_BYTES_MIN (1u << 20) /* what is smaller costs little more than the question */

/* What is about to be written to r->bucket under the request's key. */
struct quota_write {
    uint64_t bytes;           /* at least */
    const uint8_t *upload_id; /* of a part; NULL: an object */
    uint16_t part_number;
};

/* `next` runs, now or later, unless the write cannot fit: then the request is refused. Asks nothing where there are no quotas. */
void quota_check(struct request *r, struct quota_write write, request_step *next);
/* Of a result META_QUOTA: names the account's limit, or explains a refused delete marker. NULL: a quota refused a write. */
const char *quota_check_limit_message(struct request *r, const struct meta_result *result);
/* The newest call, a proposal, had the outcome META_QUOTA: answers, later. */
void quota_check_refuse(struct request *r);

/* Of the scope, for people and labels: "bucket", "account", "user". */
const char *quota_scope_text(uint8_t scope);

#endif
