/* admin_recovery - the endpoints of `cairn recovery` and `cairn ca`. Thread: server->admin_jobs. */
#ifndef SERVER_ADMIN_SECURITY_ADMIN_RECOVERY_H
#define SERVER_ADMIN_SECURITY_ADMIN_RECOVERY_H

#include "server/admin/admin_api.h"

unsigned admin_recovery_export(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_recovery_check(const struct admin_query *query, json_t **ret_json, struct error *e);
/* Whether a file that can restore this store was exported or checked. */
bool admin_recovery_is_exported(struct server *server);
unsigned admin_ca(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_ca_rotate(const struct admin_query *query, json_t **ret_json, struct error *e);

#endif
