/*
 * request_meter - a request in the metrics configurations of its bucket: fetches what they need, and counts it at its end.
 *
 * Nothing here refuses a request: where metadata do not answer, it is counted by what is known.
 * Thread: the request's loop.  Memory: part of the request.
 */
#ifndef GATEWAY_REQUEST_REQUEST_METER_H
#define GATEWAY_REQUEST_REQUEST_METER_H

#include "common/base/slice.h"

struct request;
struct meter_load;

/* Written by request_meter.c. */
struct request_meter {
    struct slice tags;       /* of its object */
    struct meter_load *load; /* NULL: nothing had to be fetched */
    uint64_t received_bytes, sent_bytes; /* already in the gateway's totals */
};

/* r->bucket is known, and r->access has what was found of the object; `next` runs now or later. */
void request_meter_prepare(struct request *r, void (*next)(struct request *r));
/* Of the object that it writes, as meta_attributes has them; borrowed until the request ends. */
void request_meter_tags(struct request *r, struct slice tags);
/* Adds the bytes of a transfer so far to the gateway's totals, so that a long one does not appear as a spike at its end. */
void request_meter_progress(struct request *r);
void request_meter_count(struct request *r, uint64_t sent_bytes);

#endif
