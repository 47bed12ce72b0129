/* disk_calls - calls to several disks at once, for a thread that may block. */
#ifndef FEATURES_BACKUP_DISK_CALLS_H
#define FEATURES_BACKUP_DISK_CALLS_H

#include "gateway/data/cluster_map_roster.h"

#define DISK_CALLS_MAX   64
#define DISK_SHARD_BYTES (ID_BYTES + 1) /* of a shard's name in a message */

struct disk_call {
    const struct roster_disk *disk;
    unsigned tag; /* the caller's */
    struct enc head;
    struct rpc_call rpc;
};

struct disk_calls {
    struct executor *completions;
    uint32_t stall_ms; /* that a call may go without progress */
    unsigned count;
    struct disk_call of[DISK_CALLS_MAX];
};

/* The caller then encodes the head. */
struct disk_call *disk_calls_add(struct disk_calls *calls, uint16_t method, const struct roster_disk *disk, unsigned tag);
/* Returns when all have ended, with the first failure. */
enum errc disk_calls_run(struct disk_calls *calls, struct error *e);
void disk_calls_clear(struct disk_calls *calls);

#endif
