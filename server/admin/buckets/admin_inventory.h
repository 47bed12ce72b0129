/* admin_inventory - admin verbs of inventories (docs/reference/admin-api.md, "Inventories and usage"). Thread: server->admin_jobs. */
#ifndef SERVER_ADMIN_BUCKETS_ADMIN_INVENTORY_H
#define SERVER_ADMIN_BUCKETS_ADMIN_INVENTORY_H

#include "common/base/error.h"
#include "service/admin_query.h"

/* All configurations, and whether they act. */
unsigned admin_inventories(const struct admin_query *query, json_t **ret_json, struct error *e);
/* admin_inventory_piece.c: bytes of a manifest or a data file, for `cairn batch`. */
/* 200 if an inventory of the bucket query->name delivers its manifests where query->bucket and query->key point. */
unsigned admin_inventory_source_check(const struct admin_query *query, struct error *e);
unsigned admin_inventory_piece(const struct admin_query *query, json_t **ret_json, struct error *e);

#endif
