#include "common/rpc/rpc_span.h"

#include "common/rpc/rpc_schema.h"

void rpc_span_tell(const struct span_context *parent, const struct rpc_call *call, uint64_t started_ns, const struct disk_id *disk)
{
    char disk_text[ID_HEX_BYTES] = "";
    if (disk != NULL) {
        id_hex(disk->bytes, disk_text);
    }
    const char *story = call->error.code != ERRC_OK ? call->error.text : errc_text(call->status);
    const struct span_context asked = span_context_child(parent);
    struct span span = {
        .self = &asked,
        .parent = parent,
        .name = rpc_method_name(call->method),
        .kind = SPAN_CLIENT,
        .start_ns = started_ns,
        .end_ns = env_now_ns(call->reply_to->env),
        .failure = slice_str(call->status != ERRC_OK ? story : ""),
        .attributes = { { "cairn.disk", .text = slice_str(disk_text) } },
    };
    parent->sink->take(parent->sink, &span);
    if (call->served.us == 0) {
        return;
    }
    const struct span_context served = span_context_child(parent);
    uint64_t whole_ns = span.end_ns - span.start_ns, served_ns = call->served.us * UINT64_C(1000);
    uint64_t way_ns = whole_ns > served_ns ? (whole_ns - served_ns) / 2 : 0;
    span.self = &served;
    span.parent = &asked;
    span.kind = SPAN_SERVER;
    span.role = (enum cluster_role)call->served.role;
    span.node = call->served.node;
    span.start_ns += way_ns;
    span.end_ns -= way_ns;
    parent->sink->take(parent->sink, &span);
}
