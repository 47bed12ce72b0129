/*
 * request_memory - what a request holds of the pools of shared_memory.h. It is released with the request at the latest.
 *
 * Thread: the request's loop, except where it is said.
 */
#ifndef GATEWAY_REQUEST_REQUEST_MEMORY_H
#define GATEWAY_REQUEST_REQUEST_MEMORY_H

#include "common/base/env.h"
#include "gateway/request/shared_memory.h"

#define MEMORY_OVERDUE_TEXT "The request has held shared memory for too long, and another account needs it."

struct request;

/* Written by request_memory.c. */
struct request_memory {
    struct memory_hold holds[POOL_KINDS];
    struct timer overdue_check;
    bool is_checking; /* from the first hold that counts */
};

/* `bytes` is all that the request then holds of that pool. False: r->err is SlowDown. After the first success, also from a worker. */
MUST_CHECK bool request_memory_hold(struct request *r, enum memory_pool_kind kind, uint64_t bytes);
/* Then the handler should end the request with MEMORY_OVERDUE_TEXT. If it has not after a moment, the connection is cut. */
bool request_memory_is_overdue(const struct request *r);
void request_memory_release(struct request *r, enum memory_pool_kind kind);
void request_memory_done(struct request *r); /* with the request */

#endif
