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

/* The items of one request. Zeroed at first. Written by request_rate.c. */
struct rate_batch {
    uint64_t began_ns; /* 0: no item has begun */
    uint64_t ready_ns; /* not 0: the next item is paid, and may begin then */
};

/* How long the items of a batch wait for the rate. */
enum batch_patience {
    BATCH_WAITS,        /* as long as it takes */
    BATCH_WAITS_BRIEFLY /* its client gets nothing meanwhile: after RATE_BATCH_WAIT_MS_MAX, the caller's next requests pay for the rest */
};

#define RATE_BATCH_WAIT_MS_MAX 20000

/* Written by request_rate.c. */
struct request_rate {
    struct rate_batch batch;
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
/*
 * The rule for batches: each object or bucket that a request looks up or changes by itself counts as one request. The request has paid
 * for the first. Both return 0 when the next item is paid and may begin, and otherwise the milliseconds after which to ask again.
 */
MUST_CHECK uint64_t request_rate_item(struct request *r, enum batch_patience patience);
MUST_CHECK uint64_t gate_rate_item(const struct gate *gate, struct rate_batch *batch); /* for other protocols; it waits briefly */
/* Before the body of an object or a part is read, or so many bytes of one are sent. False: the request is refused. */
bool request_rate_upload(struct request *r);
bool request_rate_download(struct request *r, uint64_t bytes);
/* How many of the next `bytes` (above 0) may move now. 0: `next` runs when it is worth asking again, unless the request ends before. */
size_t request_rate_allow(struct request *r, size_t bytes, void (*next)(void *data), void *data);
/* All of a small transfer moves now, and is paid by who comes next. */
void request_rate_whole(struct request *r);
void request_rate_done(struct request *r); /* with the request, or between two of its transfers */

#endif
