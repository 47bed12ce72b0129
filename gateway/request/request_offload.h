/*
 * request_offload - runs a costly step of a request on a worker thread, so that the other requests of its loop do not wait for it.
 *
 * Accounts share these threads fairly (fair_lane.h). The step only computes. It may use those parts of the request that none of its
 * pending callbacks use. One step of a request at a time.
 * Thread: the request's loop, except for `work`.
 */
#ifndef GATEWAY_REQUEST_REQUEST_OFFLOAD_H
#define GATEWAY_REQUEST_REQUEST_OFFLOAD_H

#include "gateway/request/fair_lane.h"

#include <stdatomic.h>

#define OFFLOAD_ACCOUNT_STEPS_MAX 4096
#define OFFLOAD_REFUSAL           "Please reduce your request rate: at most 4096 costly requests of one account may wait."

struct request;

/* Written by request_offload.c. */
struct request_offload {
    struct fair_call turn;
    struct task back;
    void (*work)(struct request *r);
    void (*done)(struct request *r);
    void (*next)(struct request *r);
    void *data;
    struct timer client_check;
    bool is_checking;
    atomic_bool client_has_ended;
    bool has_run; /* for `done`. False: too many steps wait, or the client has left */
};

/* `done` runs later, on the loop. Both find `data` in r->offload. */
void request_offload(struct request *r, void (*work)(struct request *r), void (*done)(struct request *r), void *data);
/*
 * For a request that has nothing else pending. `work` runs at once unless it is costly, and may set r->err.
 * Then `next` runs, or the request is refused.
 */
void request_compute(struct request *r, bool is_costly, void (*work)(struct request *r), void (*next)(struct request *r));
/* request_compute() for parsing r->body.document. */
void request_parse(struct request *r, void (*parse)(struct request *r), void (*next)(struct request *r));
void request_offload_done(struct request *r); /* with the request */
/* Stands for the account in whose queue the request waits, for other lanes. */
uint64_t request_account_tag(const struct request *r);

#endif
