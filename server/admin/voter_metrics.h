/* voter_metrics - a machine's admin port passes on the metrics of its voter, whose own port is on the loopback interface. */
#ifndef SERVER_ADMIN_VOTER_METRICS_H
#define SERVER_ADMIN_VOTER_METRICS_H

#include "server/admin/admin_gate.h"

#define VOTER_METRICS_PATH "/metrics/voter"

/* Like /metrics. A machine without a voter has an empty page, because voters move between machines. */
void voter_metrics_serve(struct server *server, struct admin_call *call, struct admin_caller *caller);

#endif
