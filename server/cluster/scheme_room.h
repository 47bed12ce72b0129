/* scheme_room - how many bytes of shards in one erasure scheme fit on unequal disks. Pure. */
#ifndef SERVER_CLUSTER_SCHEME_ROOM_H
#define SERVER_CLUSTER_SCHEME_ROOM_H

#include "common/base/id.h"

struct disk_room {
    struct node_id node;
    uint64_t bytes;
};

#define DISK_RESERVE_PERCENT 5 /* the default of storage-node/node.h */

/* What new shards may use of a file system's free bytes. */
static inline uint64_t scheme_room_unreserved(uint64_t total_bytes, uint64_t free_bytes)
{
    const uint64_t reserve_bytes = total_bytes / 100 * DISK_RESERVE_PERCENT;
    return free_bytes > reserve_bytes ? free_bytes - reserve_bytes : 0;
}

/* A stripe has `width` shards: at most one on a disk, and at most `per_node` on a node. Sorts the disks. */
uint64_t scheme_room_bytes(struct disk_room *disks, size_t count, unsigned width, unsigned per_node);

#endif
