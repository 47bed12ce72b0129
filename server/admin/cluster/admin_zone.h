/* admin_zone - the routes of `cairn zone list` and `cairn zone set`. Thread: admin_jobs of the leader. */
#ifndef SERVER_ADMIN_CLUSTER_ADMIN_ZONE_H
#define SERVER_ADMIN_CLUSTER_ADMIN_ZONE_H

#include "common/messages/metadata_messages.h"

#include <jansson.h>

struct server;

/* Adds "zones" and their settings, which the status has too. */
MUST_CHECK enum errc admin_zones_add(struct server *server, const struct meta_cluster_reply *map, json_t *json, struct error *e);

#endif
