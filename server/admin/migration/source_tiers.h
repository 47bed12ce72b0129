/*
 * source_tiers - finds this store's own tiers at the source of a migration, which people delete afterwards. Thread: an admin command's.
 */
#ifndef SERVER_ADMIN_MIGRATION_SOURCE_TIERS_H
#define SERVER_ADMIN_MIGRATION_SOURCE_TIERS_H

#include "common/base/error.h"
#include "common/base/slice.h"
#include "features/service/admin_query.h"

/*
 * Appends {"class", "bucket", "is_certain"} for each tier at the remote's host and port. One service can have several names, so a tier
 * elsewhere counts too, as uncertain, if its bucket has the given name. Returns the HTTP status.
 */
unsigned source_tiers_find(struct server *server, struct slice remote, struct slice bucket, json_t *tiers, struct error *e);

#endif
