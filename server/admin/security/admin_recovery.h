/* admin_recovery - the endpoints of `cairn recovery` and `cairn ca`. Thread: an admin command's. */
#ifndef SERVER_ADMIN_SECURITY_ADMIN_RECOVERY_H
#define SERVER_ADMIN_SECURITY_ADMIN_RECOVERY_H

#include "server/admin/admin_api.h"
#include "server/admin/admin_routes.h"

/* Whether a file that can restore this store was exported or checked. */
bool admin_recovery_is_exported(struct server *server);

#endif
