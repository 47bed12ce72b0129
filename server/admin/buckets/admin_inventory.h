/* admin_inventory - admin verbs of inventories (server/admin/openapi/usage.yaml). Thread: an admin command's. */
#ifndef SERVER_ADMIN_BUCKETS_ADMIN_INVENTORY_H
#define SERVER_ADMIN_BUCKETS_ADMIN_INVENTORY_H

#include "common/base/error.h"
#include "server/admin/admin_routes.h"

/* admin_inventory_piece.c: bytes of a manifest or a data file, for `cairn batch`. */
/* 200 if an inventory of the bucket `name` delivers its manifests where `bucket` and `key` point. */
unsigned admin_inventory_source_check(const struct admin_query *query, struct error *e);
enum inventories_action { INVENTORIES_LIST, INVENTORIES_WAKE };

/* For all inventories that do not run, as after a restore: appends their bucket and id to `ret_list`, or starts them. Blocks. */
MUST_CHECK enum errc admin_inventories_asleep(struct server *server, enum inventories_action action, json_t *ret_list, struct error *e);

#endif
