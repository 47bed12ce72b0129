/*
 * safety_watch - the leader makes a safety report every few seconds, for /metrics and for the status of a cluster with many groups.
 *
 * Thread: started and stopped by the main thread, and read by any. It works on a thread of its own. A NULL watch is fine everywhere.
 */
#ifndef SERVER_METRICS_SAFETY_WATCH_H
#define SERVER_METRICS_SAFETY_WATCH_H

#include "server/cluster/safety/safety_report.h"

struct safety_watch;

struct safety_watch *safety_watch_start(struct server *server); /* NULL where the process has no voter */
void safety_watch_stop(struct safety_watch *watch);
/* The latest one, or a missing one. */
struct stripe_census safety_watch_census(struct safety_watch *watch);
/* Prometheus text; nothing where another voter leads. */
void safety_watch_write(struct safety_watch *watch, struct enc *out);

#endif
