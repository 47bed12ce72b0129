/* cluster_limits - refuses what a cluster has no room for, at the moment that it is added. Errors: LIMIT, with the limit in the text. */
#ifndef SERVER_CLUSTER_CLUSTER_LIMITS_H
#define SERVER_CLUSTER_CLUSTER_LIMITS_H

#include "common/messages/metadata_messages.h"

struct server;

MUST_CHECK enum errc cluster_limits_disks(const struct meta_cluster_reply *map, unsigned added, struct error *e);
/* For a storage node or gateway that wants to join. The voters' limit is checked when one becomes a member. */
MUST_CHECK enum errc cluster_limits_process(struct server *server, struct error *e);
/* Of the processes that this voter hears now. */
unsigned cluster_running_count(struct server *server, uint8_t role);

#endif
