/* disk_filesystems - which disks share their space or their device, as far as the leader knows. It reads no disk. */
#ifndef SERVER_CLUSTER_DISKS_DISK_FILESYSTEMS_H
#define SERVER_CLUSTER_DISKS_DISK_FILESYSTEMS_H

#include "common/messages/metadata_messages.h"
#include "server/cluster/disks/disk_reports.h"

#include <jansson.h>

struct server;

/* Hashes of the members of struct dir_pool. */
struct disk_filesystem {
    uint8_t space[ID_BYTES], device[ID_BYTES], volume[ID_BYTES];
};

/* Asks the storage nodes that have started or gained a disk since they were last asked. It waits for a second at most. */
void disk_filesystems_learn(struct server *server, const struct meta_cluster_reply *map, const struct disk_reports *reports);
/* Returns false if it is not known, as for a node of an older release. Thread: any. */
bool disk_filesystems_find(struct server *server, struct disk_id disk, struct disk_filesystem *ret);
/* Of a directory in the answer of /node/v1/space. */
struct disk_filesystem disk_filesystems_read(const json_t *dir);
/* Tells a single server's map among how many writable disks each one's space is divided. */
void disk_filesystems_tell_map(struct server *server, const struct disk_reports *reports);
/* The most disks of one storage node that fail together. It is 1 for a trial, whose disks are all folders of one file system. */
unsigned disk_filesystems_per_device(struct server *server, const struct meta_cluster_reply *map);

#endif
