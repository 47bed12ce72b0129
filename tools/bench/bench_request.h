/*
 * bench_request - one signed request as bytes: head, and which object its body is.
 *
 * Pure but for the wall clock that the signature needs.
 */
#ifndef TOOLS_BENCH_BENCH_REQUEST_H
#define TOOLS_BENCH_BENCH_REQUEST_H

#include "tools/bench/bench_body.h"
#include "tools/bench/bench_options.h"

#include <stddef.h>

#define BENCH_HEAD_BYTES 8192
#define BENCH_UPLOAD_ID_BYTES 1024

/* Which request of a multipart upload this is. Every other request is SINGLE. */
enum bench_step { BENCH_STEP_SINGLE, BENCH_STEP_CREATE, BENCH_STEP_PART, BENCH_STEP_COMPLETE, BENCH_STEP_ABORT };

struct bench_request {
    enum bench_op op;
    enum bench_step step;
    uint64_t object;     /* put, get, stat, delete: its index; list: the page starts after it */
    uint64_t offset;     /* in the object, of a part or a range */
    uint64_t range_bytes;  /* 0: not a range */
    const char *upload_id; /* PART, COMPLETE and ABORT; borrowed */
    struct slice document; /* the body of COMPLETE; borrowed */
    uint64_t body_bytes; /* to send */
    char head[BENCH_HEAD_BYTES];
    size_t head_len;
};

/* Fills head, head_len, body_bytes and range_bytes from the other fields. LIMIT: the head does not fit. */
MUST_CHECK enum errc bench_request_build(struct bench_request *request, const struct bench_options *options,
                                         const struct bench_body *body);
/* The next bytes of the request's body after `sent_bytes` of it. */
struct slice bench_request_window(const struct bench_request *request, const struct bench_body *body, uint64_t sent_bytes);
/* The part number of a PART request. */
unsigned bench_request_part(const struct bench_request *request, const struct bench_options *options);

#endif
