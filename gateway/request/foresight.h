/*
 * foresight - what an upload is going to ask before its body is asked together with its bucket: one round trip.
 *
 * Handlers know nothing of it. They ask one thing after the other, and request_query() hands out an answer that is here already,
 * once, and only before the body: it is as new as the bucket's. What was not foreseen is asked then.
 * Thread: the request's loop.  Memory: the answers are calls of the request.
 */
#ifndef GATEWAY_REQUEST_FORESIGHT_H
#define GATEWAY_REQUEST_FORESIGHT_H

#include "common/messages/metadata_messages.h"

struct request;
struct request_call;

/* Asks what the request's head says that it will need. `answered` runs for each; foresight_is_whole() says when all are in. */
void foresight_ask(struct request *r, void (*answered)(struct request *r));
bool foresight_is_whole(const struct request *r);
/* The answer to this query, taken out of r->calls. NULL: there is none. */
struct request_call *foresight_take(struct request *r, const struct meta_query *query);

#endif
