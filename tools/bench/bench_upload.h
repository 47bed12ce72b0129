/*
 * bench_upload - the order of the requests in one multipart upload, and what each takes from the response before it.
 *
 *   CREATE -> PART ... -> COMPLETE        a failed PART or COMPLETE -> ABORT
 *
 * It does no I/O. The parts of an object follow one another on one connection.
 */
#ifndef TOOLS_BENCH_BENCH_UPLOAD_H
#define TOOLS_BENCH_BENCH_UPLOAD_H

#include "tools/bench/bench_response.h"

struct bench_upload {
    char id[BENCH_UPLOAD_ID_BYTES]; /* percent-encoded */
    char *parts;                    /* the body of COMPLETE so far */
    size_t parts_len;
};

enum bench_upload_progress { BENCH_UPLOAD_CONTINUES, BENCH_UPLOAD_COMPLETE, BENCH_UPLOAD_FAILED };

/* After a response with status 2xx. CONTINUES: `request` is now the next one, and borrows from `upload`. */
enum bench_upload_progress bench_upload_advance(struct bench_upload *upload, const struct bench_options *options,
                                                const struct bench_response *response, struct bench_request *request);
/* Turns a request that failed into the abort of its upload. False: there is nothing to abort. */
bool bench_upload_abort(struct bench_request *request);
void bench_upload_done(struct bench_upload *upload);

#endif
