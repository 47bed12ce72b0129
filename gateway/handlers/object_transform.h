/*
 * object_transform - the second half of a GET whose answer is a function's (docs/reference/events.md).
 *
 *   which function? -> what cannot be right is refused -> CALLING: object_reader -> the call -> the client -> the request ends
 *
 * The head waits for the first bytes of the answer, so that a failure until then is an error document; after it the connection is cut.
 * Thread: the request's loop.
 */
#ifndef GATEWAY_HANDLERS_OBJECT_TRANSFORM_H
#define GATEWAY_HANDLERS_OBJECT_TRANSFORM_H

#include "gateway/request/gateway_state.h"
#include "gateway/request/object/object_stream.h"

/* What object_get.c has found and allowed; all of it lives as long as the request. */
struct transform_source {
    const struct meta_object_reply *reply; /* with the data from the first byte on, unless it is a HEAD or partial */
    struct object_stream *stream;          /* pinned */
    const struct s3_conditions *conditions;
    const struct s3_overrides *overrides;
    bool is_partial;                       /* a range or a part is asked for */
};

/* All that most reads pay. */
static inline bool object_transform_may_apply(const struct request *r)
{
    return r->s3.param_count > 0 || atomic_load(&r->gateway->transforms.has_paths);
}

bool object_transform_is_named(const struct request *r); /* by the query */
/* False: none is named or bound. True: the request is answered in here, which takes over its state and closes the stream. */
bool object_transform(struct request *r, const struct transform_source *source);

#endif
