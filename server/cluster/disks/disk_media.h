/*
 * disk_media - how the medium that a process finds for a directory gets into the cluster map.
 *
 * A storage node adds it to its heartbeats, and `cairn server` reads its own directories. The map follows these reports, unless the
 * operator has set the medium with a command. A report of an unknown medium changes nothing.
 */
#ifndef SERVER_CLUSTER_DISKS_DISK_MEDIA_H
#define SERVER_CLUSTER_DISKS_DISK_MEDIA_H

#include "common/messages/metadata_messages.h"
#include "server/cluster/disks/disk_reports.h"
#include "server/datadir/medium_detect.h"

struct data_dir;
struct server;

struct disk_medium {
    uint8_t medium, source;
};

/* From --medium, or else as detected. */
struct disk_medium disk_medium_of_dir(const struct server *server, const struct data_dir *dir);
/* Copies this process's encoded node_disk_status_reply, and adds the media, and on request the block devices. Any thread. */
void disk_media_add(struct server *server, struct slice report, bool with_devices, struct enc *out);
/* A disk that has returned may have another device than before. Any thread. */
void disk_device_renew(struct server *server, struct disk_id disk);
/* A single server knows it from its directories, and needs no entry. In a cluster it is unknown without one. Any thread. */
struct block_device disk_device_of(struct server *server, struct disk_id disk, const struct node_disk_status_entry *entry);

/* The rest run on the leader, under topology_lock. */

/* What the disk's process reports now. */
struct disk_medium disk_medium_reported(struct server *server, const struct meta_disk *disk);
/* A disk that moves keeps its medium, and a replacement begins with that of its predecessor. `from` may be NULL. */
void disk_medium_inherit(struct meta_disk *disk, const struct meta_disk *from);
/* Applies a report to the record. Returns whether that has changed it. */
bool disk_medium_follow(struct server *server, struct meta_disk *disk, struct disk_medium reported);
MUST_CHECK enum errc disk_medium_put(struct server *server, const struct meta_disk *disk, struct error *e);

#endif
