/* tier_view - remote classes as the admin API shows them. Thread: an admin command's. */
#ifndef SERVER_ADMIN_CLUSTER_TIER_VIEW_H
#define SERVER_ADMIN_CLUSTER_TIER_VIEW_H

#include "common/base/storage_class.h"

#include <jansson.h>

#define TIER_PRICE_NANOS 1e9

struct server;

/* What the operator has set. The caller owns the result. */
json_t *tier_view_settings(const struct storage_class *class);
/* Appends a row for each remote class, with its totals and health. */
MUST_CHECK enum errc tier_view_rows(struct server *server, const struct storage_classes *list, json_t *rows, struct error *e);
/* Adds to such rows why deleted data is still at the remote. */
MUST_CHECK enum errc tier_view_keepers(struct server *server, const struct storage_classes *list, json_t *rows, struct error *e);
/* Sets "tiers" to the rows, and "restores_lack_space". */
MUST_CHECK enum errc tier_view_status_add(struct server *server, json_t *status, struct error *e);

#endif
