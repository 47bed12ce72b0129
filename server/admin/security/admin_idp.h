/* admin_idp - the verbs of identity providers, and of the policies that their users and groups have (docs/reference/admin-api.md). */
#ifndef SERVER_ADMIN_SECURITY_ADMIN_IDP_H
#define SERVER_ADMIN_SECURITY_ADMIN_IDP_H

#include "common/base/error.h"
#include "service/admin_query.h"

unsigned admin_idps(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_idp_show(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_idp_test(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_idp_add(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_idp_set(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_idp_remove(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_idp_attach(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_idp_detach(const struct admin_query *query, json_t **ret_json, struct error *e);

#endif
