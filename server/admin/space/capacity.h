/* capacity - how much the store holds, and how much more fits. Every report and plan takes its figures from here. */
#ifndef SERVER_ADMIN_SPACE_CAPACITY_H
#define SERVER_ADMIN_SPACE_CAPACITY_H

#include "common/cluster/layout.h"
#include "common/messages/metadata_messages.h"
#include "server/cluster/disks/disk_reports.h"

#include <jansson.h>

struct server;

/* Space that disks share counts once. */
struct capacity {
    uint64_t size_bytes, shard_bytes;  /* of the online disks */
    uint64_t offline_bytes;            /* the size of the others */
    uint64_t unused_bytes, free_bytes; /* with and without the reserve; both include what compaction can free */
    uint64_t usable_bytes, room_bytes; /* of objects: in an empty store, and from now on */
    bool shares_filesystem;
};

/* Returns the type Capacity of the admin API, or NULL with an error. Thread: an admin command's, at the leader. */
json_t *capacity_json(struct server *server, const struct meta_cluster_reply *map, const struct disk_reports *reports, struct error *e);
/* Without the figures for objects. Call capacity_json() first, which learns the file systems. */
struct capacity capacity_of_node(struct server *server, const struct meta_cluster_reply *map, const struct disk_reports *reports,
                                 struct node_id node);
/* From this process's map, without waiting. A cluster's gateway does not know which disks share their space. Thread: any. */
struct capacity capacity_as_seen(struct server *server, struct layout_class code);

#endif
