/*
 * admin_site - the verbs of `cairn site` (docs/reference/admin-api.md). They change roles; the work is site_watch.h's.
 *
 * Functions that return `unsigned` return the HTTP status. Thread: an admin command's.
 */
#ifndef SERVER_ADMIN_BUCKETS_ADMIN_SITE_H
#define SERVER_ADMIN_BUCKETS_ADMIN_SITE_H

#include "features/replication/bucket/site_state.h"
#include "server/admin/admin_routes.h"

json_t *admin_site_json(struct server *server);                   /* as admin_site() answers; null without another site. Gives */
unsigned admin_site_writes_check(struct server *server, struct error *e); /* 409 at a stand-by */
/* The same, but a replaced site passes, because it must end its migrations before it can rejoin. */
unsigned admin_site_migrations_check(struct server *server, struct error *e);

#endif
