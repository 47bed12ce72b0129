/*
 * inner_get - reads one object of the request's bucket as a section of a longer response.
 *
 *   start -> looked up -> authorized -> key opened -> `opened` -> send -> `done`
 *
 * Meanwhile the request is a GetObject of that key, so policies, keys, rates, audit records and read events apply as to any other.
 * It also has a separate scratch arena, so that a request may read any number of objects.
 * Thread: the request's loop. The handler's state must begin with the struct inner_get.
 */
#ifndef GATEWAY_REQUEST_OBJECT_INNER_GET_H
#define GATEWAY_REQUEST_OBJECT_INNER_GET_H

#include "gateway/request/object/object_stream.h"

#define INNER_GET_REASON_BYTES 256

enum inner_get_result {
    INNER_GET_SENT,
    INNER_GET_REFUSED, /* nothing was sent, and `reason` says why */
    INNER_GET_BUSY,    /* nothing was sent: try again later */
    INNER_GET_BROKEN,  /* the response must be cut at once */
};

/* The parts of the request that are set aside meanwhile. */
struct outer_request {
    struct arena scratch;
    struct s3_request s3;
    struct access_check access;
    struct principal *principal;
    struct request_call *calls;
    struct access_held *held;
    struct request_accounts *accounts;
    uint64_t wall_ms;
    unsigned status;
};

struct inner_get {
    request_step *opened;                                          /* set by the handler. It must call inner_get_send() */
    void (*done)(struct request *r, enum inner_get_result result); /* likewise */

    struct meta_object_reply reply; /* valid in `opened` */
    struct object_section section;
    char reason[INNER_GET_REASON_BYTES];
    unsigned count;
    struct object_stream stream;
    struct outer_request outer;
};

/* Both borrow their arguments until `done`. The preamble of an empty object is not sent. */
void inner_get_start(struct request *r, struct slice key, struct principal *caller);
void inner_get_send(struct request *r, struct slice preamble);

#endif
