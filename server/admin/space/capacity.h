/* capacity - how much the store holds, and how much more fits. The status, `space`, `machine list` and the banner all show this. */
#ifndef SERVER_ADMIN_SPACE_CAPACITY_H
#define SERVER_ADMIN_SPACE_CAPACITY_H

#include "common/messages/metadata_messages.h"
#include "server/cluster/disks/disk_reports.h"

#include <jansson.h>

struct server;

/* Returns the type Capacity of the admin API, or NULL with an error. Thread: an admin command's, at the leader. */
json_t *capacity_json(struct server *server, const struct meta_cluster_reply *map, const struct disk_reports *reports, struct error *e);

#endif
