#include "gateway/request/request_span.h"

#include "gateway/request/handler_request.h"

#define NUMBER(name, value) { name, .is_number = true, .number = (value) }

void request_span_begin(struct request *r)
{
    struct span_sink *sink = request_config(r)->spans;
    struct slice traceparent = SLICE_EMPTY;
    if (sink == NULL) {
        return;
    }
    (void)s3_header_get(&r->s3, "traceparent", &traceparent); /* none: empty */
    r->span_parent = span_context_of_request(sink, s3_trim(traceparent));
    if (span_is_wanted(&r->span_parent)) {
        r->span = span_context_child(&r->span_parent);
    }
}

/* What is the client's fault is no failure of a server's span. */
static struct slice failure_of(const struct gateway_access *access)
{
    if (access->status < 500 && !access->cut) {
        return SLICE_EMPTY;
    }
    return access->cause.len > 0 ? access->cause : access->cut ? slice_str("the response was cut short") : access->error_code;
}

/* Names of OpenTelemetry's semantic conventions. Never the query: it may hold a signature. */
void request_span_end(const struct request *r, const struct gateway_access *access)
{
    if (!span_is_wanted(&r->span)) {
        return;
    }
    const struct span span = {
        .self = &r->span,
        .parent = &r->span_parent,
        .name = access->operation != S3_OPERATION_NONE ? s3_operation_name(access->operation) : "HTTP",
        .kind = SPAN_SERVER,
        .start_ns = r->http->started_ns,
        .end_ns = env_now_ns(request_config(r)->env),
        .failure = failure_of(access),
        .attributes = {
            { "http.request.method", .text = access->method },
            NUMBER("http.response.status_code", access->status),
            NUMBER("http.request.body.size", access->received_bytes),
            NUMBER("http.response.body.size", access->sent_bytes),
            { "client.address", .text = http_client_address(r->http) },
            { "aws.request_id", .text = access->request_id },
            { "aws.s3.bucket", .text = access->bucket },
            { "aws.s3.key", .text = access->key },
            { "cairn.error_code", .text = access->error_code },
        },
    };
    r->span.sink->take(r->span.sink, &span);
}
