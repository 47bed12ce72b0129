/*
 * subrequest - runs one request for each of many keys, on behalf of a request that names them all.
 *
 * A subrequest is a struct request of its own, so policies, request rates, quotas, events, metrics and audit records apply as to any
 * other. Each one authenticates the parent's signature again, so a key that is revoked meanwhile stops working. Its handler ends it with
 * request_reply_empty() or request_fail(), and nothing is sent to the client.
 * Thread: the parent's loop.
 */
#ifndef GATEWAY_REQUEST_SUBREQUEST_H
#define GATEWAY_REQUEST_SUBREQUEST_H

#include "gateway/request/handler_request.h"

#define SUBREQUESTS_RUNNING_MAX 16

struct subrequest_plan {
    enum s3_operation operation;
    struct slice key, version_id, body; /* borrowed until the subrequest ends */
};

struct subrequest_steps {
    bool (*plan)(struct request *parent, size_t index, struct subrequest_plan *ret); /* false: this index needs no subrequest */
    bool (*inherits)(struct slice header_name);
    request_step *start;
    bool (*tolerates)(struct request *failed); /* false: no more are started, and the parent fails with the same error */
    request_step *done;                        /* of the parent, unless it has failed */
};

/* Written by subrequest.c. */
struct subrequest_batch {
    struct request *parent;
    const struct subrequest_steps *steps;
    size_t count, started_count, running_count;
    uint64_t deadline_ns;
    struct subrequest *running[SUBREQUESTS_RUNNING_MAX];
    struct timer pause;
};

/* Starts the indexes in order. After deadline_ns it starts none but the first; started_count tells how far it has come. */
void subrequest_batch_run(struct subrequest_batch *batch, struct request *parent, const struct subrequest_steps *steps, size_t count,
                          uint64_t deadline_ns);
size_t subrequest_index(struct request *r);

/* For upload_body.c, in place of the connection. */
uint64_t subrequest_body_bytes(struct request *r);
void subrequest_body_read(struct request *r, http_on_piece *on_piece);
/* For request_end.c, before it releases what the request holds. The arenas are freed in a later task. */
void subrequest_end(struct request *r);

#endif
