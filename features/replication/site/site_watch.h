/*
 * site_watch - the voter that leads a first site keeps its stand-by equal, and tells it the cursor (features/replication/site/README.md).
 *
 * Thread: one of its own, `site`, which blocks; start and stop on main; site_watch_write() on any.
 */
#ifndef FEATURES_REPLICATION_SITE_SITE_WATCH_H
#define FEATURES_REPLICATION_SITE_SITE_WATCH_H

#include "common/base/codec.h"

struct service_context;
struct site_watch;

struct site_watch *site_watch_start(struct service_context *process); /* NULL where the process is no voter */
void site_watch_stop(struct site_watch *watch);             /* waits, and frees; NULL is fine */
/* Prometheus text, as of the last round; nothing without a second site, or where another voter leads. NULL is fine. */
void site_watch_write(struct site_watch *watch, struct enc *out);

#endif
