/*
 * admin_replication - how far each destination of each bucket is, and `resync` (docs/reference/admin-api.md). Remotes: admin_journal.h.
 *
 * Functions that return `unsigned` return the HTTP status. Thread: an admin command's.
 */
#ifndef SERVER_ADMIN_BUCKETS_ADMIN_REPLICATION_H
#define SERVER_ADMIN_BUCKETS_ADMIN_REPLICATION_H

#include "features/replication/bucket/destination_walk.h"
#include "server/admin/admin_routes.h"

/* Those that wait, or have failed versions, as admin_replication() shows them. Gives. */
json_t *admin_replication_troubled(struct server *server);

#endif
