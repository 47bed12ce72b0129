/*
 * admin_apply - whose turn it is: one `cairn apply` at a time changes a cluster (docs/reference/admin-api.md, "apply/turn").
 *
 * Kept in the memory of the voter that leads. A new one knows of no turn until its holder asks again; should another come first, the
 * holder learns of it then, and stops. Returns the HTTP status. Thread: server->admin_jobs.
 */
#ifndef SERVER_ADMIN_CLUSTER_ADMIN_APPLY_H
#define SERVER_ADMIN_CLUSTER_ADMIN_APPLY_H

#include "common/base/error.h"
#include "service/admin_query.h"

unsigned admin_apply_turn(const struct admin_query *query, json_t **ret_json, struct error *e);

#endif
