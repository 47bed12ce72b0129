/* disk_filesystems - which disks share a file system, as far as the leader knows. It reads no disk. Thread: an admin command's. */
#ifndef SERVER_ADMIN_SPACE_DISK_FILESYSTEMS_H
#define SERVER_ADMIN_SPACE_DISK_FILESYSTEMS_H

#include "common/messages/metadata_messages.h"
#include "server/cluster/disks/disk_reports.h"

struct server;

/* Asks the storage nodes that have started or gained a disk since they were last asked. It waits for a second at most. */
void disk_filesystems_learn(struct server *server, const struct meta_cluster_reply *map, const struct disk_reports *reports);
/* Equal ids mean shared space. Returns false if it is not known, as for a node of an older release. */
bool disk_filesystems_find(struct server *server, struct disk_id disk, uint8_t ret_id[ID_BYTES]);

#endif
