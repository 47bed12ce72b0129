/* edge_metrics - the counters of a gateway's cache in Prometheus text; nothing where it has none. Thread: any. */
#ifndef GATEWAY_REQUEST_OBJECT_EDGE_METRICS_H
#define GATEWAY_REQUEST_OBJECT_EDGE_METRICS_H

#include "gateway/request/handlers.h"

void edge_metrics_write(const struct gateway_config *config, struct enc *out);

#endif
