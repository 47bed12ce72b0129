/*
 * logging_check - access logs are switched on only if they can be delivered, and the caller could write them himself.
 *
 *   ASKED (the target) -> it fits (gateway/access/delivery.h) -> the caller may write a file there
 *
 * Thread: the request's loop. Takes r->state.
 */
#ifndef GATEWAY_HANDLERS_LOGGING_CHECK_H
#define GATEWAY_HANDLERS_LOGGING_CHECK_H

#include "gateway/request/handler_request.h"
#include "gateway/s3/documents/s3_logging.h"

/* `next` runs later; or the request is refused. */
void logging_check(struct request *r, const struct s3_logging *logging, request_step *next);

/* The question about a target, and what speaks against a file of this key by its answer: a static text; NULL: nothing. Pure. */
struct meta_query logging_target_query(const struct s3_logging *logging);
const char *logging_target_refusal(const struct meta_documents_reply *target, const struct s3_logging *logging, struct slice source,
                                   struct slice source_owner, struct slice key, uint64_t wall_ms);
/* The number of an account; that of root where its owner is NULL. */
struct slice logging_account(const struct principal *owner);

#endif
