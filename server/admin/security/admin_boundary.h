/* admin_boundary - admin verbs of permissions boundaries. Thread: server->admin_jobs. */
#ifndef SERVER_ADMIN_SECURITY_ADMIN_BOUNDARY_H
#define SERVER_ADMIN_SECURITY_ADMIN_BOUNDARY_H

#include "common/base/error.h"
#include "service/admin_query.h"

unsigned admin_boundary_set(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_boundary_remove(const struct admin_query *query, json_t **ret_json, struct error *e);

#endif
