/*
 * quota_watch - the voter that leads looks at all quotas every few seconds: for /metrics, and for a line in the log when one passes its
 * soft limit, is full, or is neither any more.
 *
 * Thread: works on server->completions; start and stop on main; quota_watch_write() on any.
 */
#ifndef SERVER_METRICS_QUOTA_WATCH_H
#define SERVER_METRICS_QUOTA_WATCH_H

#include "common/base/codec.h"

#define QUOTA_WATCH_MS 3000
#define QUOTA_WATCH_SHOWN_MAX 10000 /* with series of their own; all are counted, and logged */

struct server;
struct quota_watch;

struct quota_watch *quota_watch_start(struct server *server); /* NULL where the process is no voter */
void quota_watch_stop(struct quota_watch *watch);             /* waits, and frees; NULL is fine */
/* Prometheus text, as of the last look; nothing where there are no quotas, or another voter leads. NULL is fine.
 * names: with the series of each quota; else only how many there are. */
void quota_watch_write(struct quota_watch *watch, bool names, struct enc *out);

#endif
