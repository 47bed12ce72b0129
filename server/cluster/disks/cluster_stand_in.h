/*
 * cluster_stand_in - a disk that stands where the map has another one.
 *
 * An empty directory at a known disk's path is a new disk, or the folder below a mount that is missing: from here nobody can tell.
 * So it is used for nothing until the disk that was there is given up (cluster_watch.h) or `cairn disk replace` says so. A disk
 * that was replaced and is back takes its places again, while what replaced it lacks more than it has, or is given up and has less.
 * Thread: the holder of topology_lock.
 */
#ifndef SERVER_CLUSTER_DISKS_CLUSTER_STAND_IN_H
#define SERVER_CLUSTER_DISKS_CLUSTER_STAND_IN_H

#include "common/base/error.h"
#include "common/messages/metadata_messages.h"
#include "common/messages/node_messages.h"

struct server;

/* Under topology_lock. Written by cluster_stand_in.c. */
struct stand_ins {
    uint64_t judge_again_ns;       /* not before: it looks at many extents */
    bool judging;                  /* in this look */
    uint64_t logged_ns;            /* when it was last said that an empty disk waits */
};

/* The disk that the map has at this path of the node, and that nobody says he has. NULL: none. */
const struct meta_disk *stand_in_for(struct server *server, const struct meta_cluster_reply *map, struct node_id node,
                                     struct slice path);
/* A look at all disks begins: for some seconds after one that refused a place none is judged. */
void stand_in_look(struct server *server);
/*
 * May the disk of `entry` take the places of `gone`, which stood there? `known`: what the map has of it, NULL for one that is new.
 * Says once a minute why not.
 */
bool stand_in_may(struct server *server, const struct meta_cluster_reply *map, const struct node_disk_status_entry *entry,
                  const struct meta_disk *known, const struct meta_disk *gone);
/* A disk in service that the map does not have, at `path` of the node; its id and size. False: none. */
bool stand_in_find(struct server *server, const struct meta_cluster_reply *map, struct node_id node, struct slice path,
                   struct disk_id *ret_disk, uint64_t *ret_bytes);
/* Does the disk's node speak, and name neither it nor what stands in its place? Then it was started without that directory. */
bool stand_in_unnamed(struct server *server, const struct meta_cluster_reply *map, const struct meta_disk *disk);
/* For `cairn status`: what the cluster waits for where that disk was, and what to type. Empty: for nothing. */
#define STAND_IN_TEXT_BYTES 512
void stand_in_text(struct server *server, const struct meta_cluster_reply *map, const struct meta_disk *disk,
                   char ret_text[STAND_IN_TEXT_BYTES]);

#endif
