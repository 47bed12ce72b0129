/*
 * disk_roster - a voter's index of the map's disks by node, with their states and a log of the changes that gateways need.
 *
 * It lets a heartbeat touch only the disks of its own node. Every state that is noted here is passed on to the voter's cluster map.
 * Thread: one at a time.
 */
#ifndef SERVER_CLUSTER_DISKS_DISK_ROSTER_H
#define SERVER_CLUSTER_DISKS_DISK_ROSTER_H

#include "common/messages/cluster_messages.h"
#include "common/messages/disk_changes.h"
#include "gateway/data/cluster_map.h"

struct disk_roster;

/* `epoch` must differ between the rosters of all voters and all their runs. */
struct disk_roster *disk_roster_create(struct cluster_map *map, uint64_t epoch);
void disk_roster_destroy(struct disk_roster *roster); /* NULL is fine */
/* Reads the map again if its revision has changed, and returns whether it had. */
bool disk_roster_follow(struct disk_roster *roster);
unsigned disk_roster_count(const struct disk_roster *roster);
/* Whether gateways should fetch changes, because full lists and questions to every node would cost too much. */
bool disk_roster_is_large(const struct disk_roster *roster);

/*
 * Notes a node's report. Disks of the node that it does not name become absent, and those that the map has at another node are not
 * changed. Returns whether it serves a disk that the map lacks, has elsewhere or has given up.
 */
bool disk_roster_report(struct disk_roster *roster, struct node_id node, const struct node_disk_status_reply *report);
/* The disks of silent nodes become absent. */
void disk_roster_judge(struct disk_roster *roster, bool (*is_silent)(void *data, struct node_id node), void *data);

/* The list is complete unless the roster is large. */
void disk_roster_away(const struct disk_roster *roster, struct node_heartbeat_reply *reply);
void disk_roster_changes(const struct disk_roster *roster, struct disk_changes_cursor after, struct disk_changes *ret);

#endif
