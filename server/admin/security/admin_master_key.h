/* admin_master_key - admin verbs of the master key. Thread: an admin command's. */
#ifndef SERVER_ADMIN_SECURITY_ADMIN_MASTER_KEY_H
#define SERVER_ADMIN_SECURITY_ADMIN_MASTER_KEY_H

#include "common/base/error.h"
#include "server/admin/admin_routes.h"

json_t *admin_master_key_json(struct server *server); /* how this process keeps it, and what to do. Gives */

#endif
