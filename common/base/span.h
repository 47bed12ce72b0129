/*
 * span - one timed piece of a traced request, as OpenTelemetry has it, and the context that makes pieces one trace.
 *
 * A context is copied wherever it is needed, so a call may outlive its request. One without a sink, a zeroed one, traces nothing.
 * Thread: any.  Memory: a span borrows all it names while the sink takes it; a sink outlives its contexts.
 */
#ifndef COMMON_BASE_SPAN_H
#define COMMON_BASE_SPAN_H

#include "common/base/id.h"
#include "common/base/role.h"

#include <stdatomic.h>

#define SPAN_ATTRIBUTES_MAX 12

struct span_sink;

struct span_context {
    struct span_sink *sink;
    uint8_t trace_id[16];
    uint8_t span_id[8]; /* zero: the parent of a trace's first span */
};

enum span_kind { SPAN_INTERNAL = 1, SPAN_SERVER = 2, SPAN_CLIENT = 3 }; /* OTLP's numbers */

struct span_attribute {
    const char *name;  /* NULL: the end */
    bool is_number;
    uint64_t number;
    struct slice text; /* empty: left out */
};

struct span {
    const struct span_context *self, *parent;
    const char *name;
    enum span_kind kind;
    enum cluster_role role;    /* of the process that did the work; NONE: this one */
    struct node_id node;       /* likewise */
    uint64_t start_ns, end_ns; /* env_now_ns base */
    struct slice failure;      /* empty: none */
    struct span_attribute attributes[SPAN_ATTRIBUTES_MAX];
};

struct span_sink {
    void (*take)(struct span_sink *sink, const struct span *span); /* never waits */
    uint32_t one_in;           /* of the requests that come without a context, traced by chance; 0: none */
    _Atomic uint64_t seed;     /* of ids; random at first */
};

static inline bool span_is_wanted(const struct span_context *context)
{
    return context->sink != NULL;
}

/*
 * The parent of a request's span. A sound `traceparent` (W3C Trace Context, 3.2) decides by its flag "sampled"; without one, chance does.
 */
struct span_context span_context_of_request(struct span_sink *sink, struct slice traceparent);
/* The same trace with a new span id. */
struct span_context span_context_child(const struct span_context *parent);
bool span_context_is_root(const struct span_context *context);

#endif
