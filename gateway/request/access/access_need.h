/*
 * access_need - decides one action of a check: on the loop if its policies are cheap, otherwise on a worker thread.
 *
 * For access_check.c. Thread: the request's loop.
 */
#ifndef GATEWAY_REQUEST_ACCESS_ACCESS_NEED_H
#define GATEWAY_REQUEST_ACCESS_ACCESS_NEED_H

#include "gateway/request/handler_request.h"

/*
 * True: the result is in r->checking->decision. False: `again` or `offloaded` (see request_offload.h) runs later, and must try the same
 * need again; or the request has failed.
 */
bool access_need_try(struct request *r, const struct access_need *need, request_step *again, request_step *offloaded);
/* On this thread, whatever it costs. */
enum access_verdict access_need_decide(struct request *r, struct access_check *check, const struct access_need *need);

bool access_accepts_charge(const struct request *r);

#endif
