/* cluster_limits - refuses what a cluster has no room for, at the moment that it is added. Errors: LIMIT, with the limit in the text. */
#ifndef SERVER_CLUSTER_CLUSTER_LIMITS_H
#define SERVER_CLUSTER_CLUSTER_LIMITS_H

#include "common/messages/cluster_messages.h"
#include "common/messages/metadata_messages.h"

struct server;

MUST_CHECK enum errc cluster_limits_disks(struct server *server, const struct meta_cluster_reply *map, unsigned added, struct error *e);
/* Is there room for one more storage node or gateway? */
MUST_CHECK enum errc cluster_limits_room(struct server *server, uint8_t role, struct error *e);
/* How many processes a voter hears at most. */
unsigned cluster_limits_processes_max(struct server *server);
/* Of the processes that this voter hears now. */
unsigned cluster_running_count(struct server *server, uint8_t role);

/* Processes in the map, which every gateway holds. Stopped and removed gateways count until their certificates have expired. */
#define CLUSTER_JOINED_MAX 20000
/* LIMIT: there is no room for this process. */
MUST_CHECK enum errc cluster_limits_join(struct server *server, const struct cluster_join *join, struct error *e);
/* Disks in service that the map lacks although it has room for them. */
unsigned cluster_unknown_disk_count(struct server *server, const struct meta_cluster_reply *map);

#endif
