/*
 * server_logs - access logs, the audit and the spans of this process (telemetry).
 *
 * Thread: the main one starts, stops and frees; any other tells and asks between the start and the free.
 */
#ifndef SERVER_CLUSTER_ROLES_SERVER_LOGS_H
#define SERVER_CLUSTER_ROLES_SERVER_LOGS_H

#include "features/telemetry/record_lines.h"

struct server;
struct server_logs;
struct server_options;

/* Before anything else is written: can their options be followed? */
MUST_CHECK enum errc server_logs_probe(const struct server_options *options, struct error *e);
/* Before the gateway and the admin port. */
MUST_CHECK enum errc server_step_logs(struct server *server, struct error *e);
bool server_logs_audits(const struct server_logs *logs);
struct span_sink *server_logs_spans(const struct server_logs *logs); /* NULL: none */
void server_logs_record(void *logs, const struct request_record *record); /* gateway_config.record */
void server_logs_admin(struct server_logs *logs, const struct admin_record *record);
void server_logs_sign_in(struct server_logs *logs, const struct sign_in_record *record);

/* These take NULL. The first two deliver what waits: after the last S3 request, and after the last admin verb. */
void server_logs_stop_buckets(struct server_logs *logs);
void server_logs_stop_outlets(struct server_logs *logs);
void server_logs_metrics_write(const struct server_logs *logs, struct enc *text);
void server_logs_free(struct server_logs *logs);

#endif
