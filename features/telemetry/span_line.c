/* A span as one ResourceSpans of OTLP's JSON encoding, on one line. */
#include "features/telemetry/record_lines.h"

#include "common/base/hex.h"
#include "features/telemetry/json_line.h"
#include "gateway/events/change_json.h"

#include <stdio.h>

#define STATUS_ERROR 2

static json_t *hex_json(const uint8_t *bytes, size_t len)
{
    char text[ID_HEX_BYTES];
    hex_encode(bytes, len, text);
    return json_string(text);
}

/* 64 bits are a text there. */
static json_t *number_json(uint64_t number)
{
    return json_sprintf("%llu", (unsigned long long)number);
}

static json_t *attributes_json(const struct span_attribute *attributes)
{
    json_t *list = json_array();
    for (size_t i = 0; i < SPAN_ATTRIBUTES_MAX && attributes[i].name != NULL; i++) {
        const struct span_attribute *a = &attributes[i];
        if (a->is_number || a->text.len > 0) {
            (void)json_array_append_new(list, json_pack("{s:s,s:{s:o}}", "key", a->name, "value", a->is_number ? "intValue" : "stringValue",
                                                        a->is_number ? number_json(a->number) : change_json_text(a->text)));
        }
    }
    return list;
}

static json_t *resource_json(const struct span_source *source, const struct span *span)
{
    bool is_own = span->role == ROLE_NONE;
    char service[32], node[ID_HEX_BYTES], cluster[ID_HEX_BYTES];
    (void)snprintf(service, sizeof(service), "cairn-%s", is_own ? source->role : cluster_role_name(span->role));
    id_hex(is_own ? source->node.bytes : span->node.bytes, node);
    id_hex(source->cluster.bytes, cluster);
    const struct span_attribute attributes[SPAN_ATTRIBUTES_MAX] = {
        { "service.name", .text = slice_str(service) },
        { "service.instance.id", .text = slice_str(node) },
        { "cairn.cluster", .text = slice_str(cluster) },
    };
    return json_pack("{s:o}", "attributes", attributes_json(attributes));
}

static json_t *span_json(const struct span *span, uint64_t wall_ahead_ns)
{
    const struct span_context *self = span->self, *parent = span->parent;
    json_t *status = span->failure.len == 0 ? NULL
        : json_pack("{s:i,s:o}", "code", STATUS_ERROR, "message", change_json_text(span->failure));
    return json_pack("{s:o,s:o,s:o*,s:s,s:i,s:o,s:o,s:o,s:o*}",
                     "traceId", hex_json(self->trace_id, sizeof(self->trace_id)),
                     "spanId", hex_json(self->span_id, sizeof(self->span_id)),
                     "parentSpanId", span_context_is_root(parent) ? NULL : hex_json(parent->span_id, sizeof(parent->span_id)),
                     "name", span->name, "kind", (int)span->kind,
                     "startTimeUnixNano", number_json(span->start_ns + wall_ahead_ns),
                     "endTimeUnixNano", number_json(span->end_ns + wall_ahead_ns),
                     "attributes", attributes_json(span->attributes), "status", status);
}

void span_line_write(struct enc *out, const struct span_source *source, const struct span *span, uint64_t wall_ahead_ns)
{
    json_line_end(out, json_pack("{s:o,s:[{s:{s:s,s:s},s:[o]}]}", "resource", resource_json(source, span), "scopeSpans", "scope", "name",
                                 "cairn", "version", CAIRN_VERSION, "spans", span_json(span, wall_ahead_ns)));
}
