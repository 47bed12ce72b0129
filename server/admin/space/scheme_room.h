/* scheme_room - how many bytes of shards in one erasure scheme fit on unequal disks. Pure. */
#ifndef SERVER_ADMIN_SPACE_SCHEME_ROOM_H
#define SERVER_ADMIN_SPACE_SCHEME_ROOM_H

#include "common/base/id.h"

struct disk_room {
    struct node_id node;
    uint64_t bytes;
};

/* A stripe has `width` shards: at most one on a disk, and at most `per_node` on a node. Sorts the disks. */
uint64_t scheme_room_bytes(struct disk_room *disks, size_t count, unsigned width, unsigned per_node);

#endif
