/* admin_usage - admin verbs of usage over time (docs/reference/admin-api.md, "Inventories and usage"). Thread: server->admin_jobs. */
#ifndef SERVER_ADMIN_BUCKETS_ADMIN_USAGE_H
#define SERVER_ADMIN_BUCKETS_ADMIN_USAGE_H

#include "common/base/error.h"
#include "service/admin_query.h"

unsigned admin_usage(const struct admin_query *query, json_t **ret_json, struct error *e);
/* admin_usage_track.c */
unsigned admin_usage_tracked(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_usage_track(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_usage_untrack(const struct admin_query *query, json_t **ret_json, struct error *e);

#endif
