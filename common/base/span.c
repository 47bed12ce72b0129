#include "common/base/span.h"

#include "common/base/bytes.h"
#include "common/base/hex.h"

/* VV-TRACE-SPAN-FF */
#define AT_TRACE 3
#define AT_SPAN 36
#define AT_FLAGS 53
#define TRACEPARENT_BYTES 55
#define VERSION_FORBIDDEN 0xff
#define FLAG_SAMPLED 1

/* SplitMix64: ids must differ, not be secret, and cost no system call. Never 0, which is no id. */
static uint64_t sink_draw(struct span_sink *sink)
{
    uint64_t x = atomic_fetch_add_explicit(&sink->seed, UINT64_C(0x9e3779b97f4a7c15), memory_order_relaxed);
    x = (x ^ (x >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ (x >> 27)) * UINT64_C(0x94d049bb133111eb);
    x ^= x >> 31;
    return x != 0 ? x : 1;
}

/* Lower case only, and a dash or the end behind it. */
static bool field_read(struct slice text, size_t at, size_t bytes, uint8_t *ret_bytes)
{
    size_t end = at + 2 * bytes;
    for (size_t i = at; i < end; i++) {
        if (text.data[i] >= 'A' && text.data[i] <= 'F') {
            return false;
        }
    }
    return hex_decode((const char *)text.data + at, 2 * bytes, ret_bytes) && (end == text.len || text.data[end] == '-');
}

/* Later versions may go on behind the flags. */
static bool traceparent_read(struct slice text, struct span_context *context, uint8_t *ret_flags)
{
    uint8_t version;
    return text.len >= TRACEPARENT_BYTES && field_read(text, 0, 1, &version) && version != VERSION_FORBIDDEN &&
           (version != 0 || text.len == TRACEPARENT_BYTES) && field_read(text, AT_TRACE, sizeof(context->trace_id), context->trace_id) &&
           field_read(text, AT_SPAN, sizeof(context->span_id), context->span_id) && field_read(text, AT_FLAGS, 1, ret_flags) &&
           (load_le64(context->trace_id) | load_le64(context->trace_id + 8)) != 0 && !span_context_is_root(context);
}

struct span_context span_context_of_request(struct span_sink *sink, struct slice traceparent)
{
    struct span_context given = { .sink = sink }, own = { .sink = NULL };
    uint8_t flags;
    if (traceparent_read(traceparent, &given, &flags)) {
        return (flags & FLAG_SAMPLED) != 0 ? given : own;
    }
    if (sink->one_in > 0 && sink_draw(sink) % sink->one_in == 0) {
        own.sink = sink;
        store_le64(own.trace_id, sink_draw(sink));
        store_le64(own.trace_id + 8, sink_draw(sink));
    }
    return own;
}

struct span_context span_context_child(const struct span_context *parent)
{
    struct span_context child = *parent;
    store_le64(child.span_id, sink_draw(parent->sink));
    return child;
}

bool span_context_is_root(const struct span_context *context)
{
    return load_le64(context->span_id) == 0;
}
