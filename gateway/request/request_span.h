/*
 * request_span - the span of an S3 request, where the gateway traces (docs/reference/monitor.md). Its calls are children of r->span.
 *
 * Thread: the request's loop.
 */
#ifndef GATEWAY_REQUEST_REQUEST_SPAN_H
#define GATEWAY_REQUEST_REQUEST_SPAN_H

struct gateway_access;
struct request;

void request_span_begin(struct request *r);
void request_span_end(const struct request *r, const struct gateway_access *access);

#endif
