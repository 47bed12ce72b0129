/*
 * transform_caller - what a gateway asks of whoever calls functions for it: the object goes in piece by piece, the answer comes out so.
 *
 *   begin -> on_news -> take, give, give ... -> on_news -> ... -> close
 *
 * Each direction holds two pieces at most, so the slower end sets the pace. No function blocks.
 * Thread: a call belongs to the executor of its order.
 */
#ifndef GATEWAY_TRANSFORM_TRANSFORM_CALLER_H
#define GATEWAY_TRANSFORM_TRANSFORM_CALLER_H

#include "common/base/buffer.h"
#include "common/base/env.h"
#include "gateway/transform/transform_head.h"
#include "gateway/transform/transform_list.h"

struct transform_call;

/* Copied by begin. */
struct transform_order {
    const struct transform *transform;
    const char *id;                /* of the request */
    struct slice context;          /* what the function is told, as a query string */
    struct slice content_type, content_encoding; /* of the object; empty: none */
    uint64_t object_bytes;
    struct slice account; /* whose share of the calls it takes */
    struct executor *executor;
    void (*on_news)(void *data);   /* there may be room, or something to take; never inside a function of the call, nor after close */
    void *data;
};

/* What it points to lasts until close. */
struct transform_news {
    const struct s3_error_info *failure; /* NULL: none. Else the call is over, and nothing else is set but the next */
    const char *story;                   /* of the failure, for the log; NULL: the function has refused on purpose */
    const struct transform_head *head;   /* set where there are bytes, or the end */
    struct buffer *bytes;                /* gives; NULL: none now */
    bool is_end;                         /* with these the answer is whole */
};

struct transform_caller {
    /* NULL: the function has as many calls as it may. */
    struct transform_call *(*begin)(struct transform_caller *caller, const struct transform_order *order);
    bool (*has_room)(struct transform_call *call);
    /* Where it has room. Takes the reference. */
    void (*give)(struct transform_call *call, struct slice bytes, struct buffer *buffer);
    struct transform_news (*take)(struct transform_call *call);
    /* At any time, once. A call that is not over is broken off behind the scenes. */
    void (*close)(struct transform_call *call);
};

#endif
