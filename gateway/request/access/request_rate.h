/*
 * request_rate - a request under the rates of its caller: admitted or refused, and the bytes of its object let through as they are paid.
 *
 * Thread: the request's loop.  Memory: part of the request.
 */
#ifndef GATEWAY_REQUEST_ACCESS_REQUEST_RATE_H
#define GATEWAY_REQUEST_ACCESS_REQUEST_RATE_H

#include "common/base/env.h"
#include "gateway/request/access/rate_list.h"
#include "gateway/s3/s3_error.h"

struct gate;
struct request;

/* Written by request_rate.c. */
struct request_rate {
    enum rate_kind kind;        /* of the transfer */
    uint64_t left_bytes;        /* of the transfer, at most; 0: not known */
    uint64_t bought_bytes;      /* and not moved yet */
    uint64_t paid_ns;           /* when they may move; 0: now */
    struct timer timer;
    void (*next)(void *data);   /* NULL: the timer was never started */
    void *data;
};

/* Counts one request of any protocol, which may go on after *ret_wait_ms. False: the gate's message and retry_after_s are set. */
MUST_CHECK bool request_rate_admits(struct gate *gate, uint64_t *ret_wait_ms);
/* Counts one more request of r's caller, if the rate allows it. */
MUST_CHECK bool request_rate_admits_another(struct request *r);
/* Before the body of an object or a part is read, or so many bytes of one are sent. False: the request is refused. */
bool request_rate_upload(struct request *r);
bool request_rate_download(struct request *r, uint64_t bytes);
/* How many of the next `bytes` (above 0) may move now. 0: `next` runs when it is worth asking again, unless the request ends before. */
size_t request_rate_allow(struct request *r, size_t bytes, void (*next)(void *data), void *data);
/* All of a small transfer moves now, and is paid by who comes next. */
void request_rate_whole(struct request *r);
void request_rate_done(struct request *r); /* with the request, or between two of its transfers */

#endif
