/*
 * disk_changes_pull - a gateway of a large cluster fetches from the leader which disks have changed their state or free space.
 *
 * Thread: `executor`.
 */
#ifndef SERVER_CLUSTER_DISKS_DISK_CHANGES_PULL_H
#define SERVER_CLUSTER_DISKS_DISK_CHANGES_PULL_H

#include "common/messages/disk_changes.h"
#include "gateway/data/cluster_map.h"

/* The owner sets the first four members, and the rest starts as zero. */
struct disk_changes_pull {
    struct cluster_map *map;
    struct executor *executor;
    void (*done)(void *data);
    void *data;
    struct rpc_channel *leader; /* NULL: no pull is running */
    struct disk_changes_cursor cursor;
    bool is_overtaken; /* states have come from elsewhere since the last pull began */
    struct enc head;
    struct rpc_call call;
};

/* Fetches pages until the map is up to date or a call fails, and then calls `done`. False: a pull is running already. */
bool disk_changes_pull_start(struct disk_changes_pull *pull, struct rpc_channel *leader);
/* The next pull fetches the states of all disks. */
void disk_changes_pull_reset(struct disk_changes_pull *pull);

#endif
