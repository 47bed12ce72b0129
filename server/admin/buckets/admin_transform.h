/*
 * admin_transform - the verbs of transforms (docs/reference/admin-api.md). They return the HTTP status. Thread: server->admin_jobs.
 */
#ifndef SERVER_ADMIN_BUCKETS_ADMIN_TRANSFORM_H
#define SERVER_ADMIN_BUCKETS_ADMIN_TRANSFORM_H

#include "common/base/error.h"
#include "service/admin_query.h"

unsigned admin_transforms(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_transform_add(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_transform_remove(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_transform_bind(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_transform_unbind(const struct admin_query *query, json_t **ret_json, struct error *e);
/* Ties the bindings of earlier releases to the accounts that own their buckets now. False: try again. */
bool admin_transform_owners_fill(struct server *server);

#endif
