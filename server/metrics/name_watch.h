/*
 * name_watch - the voter that leads looks up what /metrics calls by name: node and path of each disk, what buckets and accounts store.
 *
 * Thread: works on server->completions; start and stop on main; name_watch_write() on any.
 * Cost: every ten seconds one query, and one for each 1,000 buckets; with very many of them more seldom. None for a request.
 */
#ifndef SERVER_METRICS_NAME_WATCH_H
#define SERVER_METRICS_NAME_WATCH_H

#include "common/base/codec.h"

struct server;
struct name_watch;

struct name_watch *name_watch_start(struct server *server); /* NULL where the process is no voter */
void name_watch_stop(struct name_watch *watch);             /* waits, and frees; NULL is fine */
/* Prometheus text, as of the last look; nothing where another voter leads. NULL is fine. tenants: with buckets and accounts. */
void name_watch_write(struct name_watch *watch, bool tenants, struct enc *out);

#endif
