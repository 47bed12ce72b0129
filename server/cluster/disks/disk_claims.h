/*
 * disk_claims - a node offers a disk that the map has at another node. It was carried over, unless that node still has it: then one
 * of the two is a copy. Thread: any, on the leader.
 */
#ifndef SERVER_CLUSTER_DISKS_DISK_CLAIMS_H
#define SERVER_CLUSTER_DISKS_DISK_CLAIMS_H

#include "common/messages/metadata_messages.h"

#include <jansson.h>

struct server;

/* Whether the disk's node in the map has it, even as a failed one, or is not silent and has yet to say which disks it has. */
bool disk_claims_owner_keeps(struct server *server, const struct meta_cluster_reply *map, const struct meta_disk *disk);
/* For the status: [{"node", "path", "owner", "owner_path"}] of the disks that are refused for that reason. Gives. */
json_t *disk_claims_refused_json(struct server *server, const struct meta_cluster_reply *map);

#endif
