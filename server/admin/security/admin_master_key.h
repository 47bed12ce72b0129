/* admin_master_key - admin verbs of the master key. Thread: server->admin_jobs. */
#ifndef SERVER_ADMIN_SECURITY_ADMIN_MASTER_KEY_H
#define SERVER_ADMIN_SECURITY_ADMIN_MASTER_KEY_H

#include "common/base/error.h"
#include "service/admin_query.h"

json_t *admin_master_key_json(struct server *server); /* how this process keeps it, and what to do. Gives */
unsigned admin_master_key(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_master_key_rotate(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_master_key_deal(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_master_key_split(const struct admin_query *query, json_t **ret_json, struct error *e);

#endif
