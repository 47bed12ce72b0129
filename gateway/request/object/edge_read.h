/*
 * edge_read - a GET or HEAD of a current version at a gateway with a cache: answered by edge_answers.h where its bucket allows that.
 *
 *   begin --(found)--------------------------------------------------> allowed?
 *     `--> the metadata are asked -> allowed? -> (the bucket's tags are new here: ASKED) -> kept
 *
 * Only what was found and allowed is kept: an absence is never stale, and strangers fill nothing. Thread: the request's loop.
 */
#ifndef GATEWAY_REQUEST_OBJECT_EDGE_READ_H
#define GATEWAY_REQUEST_OBJECT_EDGE_READ_H

#include "gateway/request/object/object_stream.h"

struct edge_read {
    bool wants_all;     /* the question is to be for all of the object, and pinned; or was so, where the answer is found */
    bool is_found;
    uint64_t age_s;     /* of a found one */
    struct slice reply; /* the caller's: what the metadata answered, encoded */
};

/* Sets the read. Where it is found, *ret_reply is its answer and the stream pins that. */
void edge_read_begin(struct request *r, struct edge_read *read, struct object_stream *stream, struct meta_object_reply *ret_reply);
/* The metadata have answered, with r->bucket, and the request is allowed. True: `next` runs when the bucket's tags are known, and calls
 * edge_read_learn() first. */
bool edge_read_asks(struct request *r, const struct edge_read *read, const struct object_stream *stream, request_step *next);
void edge_read_learn(struct request *r);
/* The metadata have told of the key what is not kept: that it is gone, say. */
void edge_read_forget(struct request *r, const struct edge_read *read);
/* A command of this request has ended, however. At any gateway. */
void edge_read_changed(struct request *r);

#endif
