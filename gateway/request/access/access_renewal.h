/*
 * access_renewal - authorizes a request on a bucket again while it lasts: a watch, or a reader that waits for changes.
 *
 *   the account's public access block is read -> the bucket's documents are read -> a worker thread decides -> done
 *
 * A stream may run for days, so nothing here takes memory from the request's arenas.
 * Thread: the request's loop. The caller holds the request meanwhile.
 */
#ifndef GATEWAY_REQUEST_ACCESS_ACCESS_RENEWAL_H
#define GATEWAY_REQUEST_ACCESS_ACCESS_RENEWAL_H

#include "gateway/request/handler_request.h"

enum renewal_verdict {
    RENEWAL_KEPT,
    RENEWAL_LOST,
    RENEWAL_UNKNOWN, /* the metadata has not answered yet: deliver nothing, and try again soon */
};

struct access_renewal {
    struct request *request;
    void (*done)(struct request *r, enum renewal_verdict verdict);
    uint64_t renewed_ns;
    struct meta_op op;
    struct arena arena;
    struct public_access_block block;
    enum renewal_verdict verdict;
    struct principal **caller; /* optional: a reference that each renewal replaces with the caller's current principal */
};

/* After the request has been authorized. */
void access_renewal_init(struct access_renewal *renewal, struct request *r, void (*done)(struct request *r, enum renewal_verdict verdict));
/* Is the last decision more than a second old? */
bool access_renewal_is_due(const struct access_renewal *renewal);
/* Calls `done` once, later. */
void access_renewal_start(struct access_renewal *renewal);

#endif
