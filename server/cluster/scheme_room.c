#include "server/cluster/scheme_room.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

static int node_order(const void *left, const void *right)
{
    const struct disk_room *a = left, *b = right;
    return memcmp(a->node.bytes, b->node.bytes, ID_BYTES);
}

/* What the disks can take if one shard of every stripe adds up to `column_bytes`. */
static uint64_t taken_bytes(const struct disk_room *disks, size_t count, uint64_t column_bytes, unsigned per_node)
{
    uint64_t total_bytes = 0, node_bytes = 0;
    for (size_t i = 0; i < count; i++) {
        node_bytes += MIN(disks[i].bytes, column_bytes);
        if (i + 1 == count || !node_id_equal(disks[i].node, disks[i + 1].node)) {
            total_bytes += MIN(node_bytes, per_node * column_bytes);
            node_bytes = 0;
        }
    }
    return total_bytes;
}

uint64_t scheme_room_bytes(struct disk_room *disks, size_t count, unsigned width, unsigned per_node)
{
    uint64_t total_bytes = 0;
    for (size_t i = 0; i < count; i++) {
        total_bytes += disks[i].bytes;
    }
    qsort(disks, count, sizeof(*disks), node_order);
    uint64_t fitting = 0, too_much = total_bytes / width + 1;
    while (fitting + 1 < too_much) {
        const uint64_t column_bytes = fitting + (too_much - fitting) / 2;
        if (taken_bytes(disks, count, column_bytes, per_node) >= width * column_bytes) {
            fitting = column_bytes;
        } else {
            too_much = column_bytes;
        }
    }
    return fitting * width;
}
