/*
 * parcel_body - a request's body that is a parcel (replica_parcel.h): each of its pieces becomes an extent, as it is.
 *
 *   LABEL -> (opened: the handler judges it) -> PIECE -> its end is waited for -> PIECE ... -> SUM -> the last one's end -> next
 *
 * Thread: the request's loop.  Memory: the first member of the handler's state, zero at first; drop it in the cleanup.
 */
#ifndef GATEWAY_HANDLERS_PARCEL_BODY_H
#define GATEWAY_HANDLERS_PARCEL_BODY_H

#include "gateway/handlers/replica_parcel.h"
#include "gateway/request/handler_request.h"

struct parcel_body {
    /* set by the handler before run */
    enum s3_error (*opened)(struct request *r); /* `label` is read */
    struct extent_owner owner;                  /* its upload and part */
    const struct meta_command *record;          /* for the footer, once opened has returned */

    struct parcel_label label;

    /* when `next` runs */
    struct object_writer_result data;           /* of all pieces */

    /* its own */
    struct slice header;
    uint8_t *label_bytes, sum[PARCEL_SUM_BYTES];
    size_t label_len, label_at, sum_at;
    uint32_t crc, at;                           /* at: the piece that bytes go to */
    uint64_t pushed;                            /* of that */
    bool is_finishing;
    struct object_writer **writers;
    struct extent *extents;
    struct extent_ref *refs;
    request_step *next;
};

/* Before anything is read. InvalidArgument, and as upload_body_prepare(). */
MUST_CHECK enum s3_error parcel_body_prepare(struct request *r, struct parcel_body *body);
/* In the code that write_class_ask() has found. Runs `next` when all is durable, or answers the request. */
void parcel_body_run(struct request *r, struct parcel_body *body, request_step *next);
/* As object_upload_settle() and object_upload_drop(). */
void parcel_body_settle(struct parcel_body *body, const struct request_call *commit);
void parcel_body_drop(struct parcel_body *body);

#endif
