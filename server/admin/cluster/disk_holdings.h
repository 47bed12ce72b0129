/* disk_holdings - what stands on some disks, counted from the records: how much must move before they may go. Blocks; on admin_jobs. */
#ifndef SERVER_ADMIN_CLUSTER_DISK_HOLDINGS_H
#define SERVER_ADMIN_CLUSTER_DISK_HOLDINGS_H

#include "common/base/error.h"
#include "common/base/mem.h"
#include "common/messages/metadata_messages.h"
#include "features/service/admin_query.h"

static inline void disk_ids_free(struct disk_id **ids)
{
    mem_free(*ids);
}

/* Declares an array that is freed at the end of its scope. */
#define DISK_IDS(name, count)                                                                                                              \
    __attribute__((cleanup(disk_ids_free))) struct disk_id *name = mem_alloc(((count) + 1) * sizeof(struct disk_id))

struct disk_holdings {
    const struct meta_cluster_reply *map;
    const struct disk_id *disks;
    unsigned disk_count;
    /* counted */
    uint64_t extents, shards, bytes;
    uint64_t unsafe; /* extents that have fewer than k shards in service without these disks and nodes in maintenance */
    unsigned widest[MEDIUM_COUNT]; /* shards of the widest extent that stands there, by the medium of its group */
};

/* Reads the tallies of the groups that have one of the disks. */
MUST_CHECK enum errc disk_holdings_count(struct server *server, struct disk_holdings *held, struct error *e);
/*
 * After disk_holdings_count(), for a removal: it cannot be undone, so the extents themselves must confirm a count of zero. They are read
 * beside the admin thread, and the command is repeated. Returns the HTTP status, with which the command ends unless it is 200.
 */
unsigned disk_holdings_confirm(const struct admin_query *query, struct disk_holdings *held, struct error *e);
/*
 * After disk_holdings_count(): would what stands on these disks find places without them, and new buckets disks enough? 200; 409 and
 * why: fewer disks would take shards than the widest extent there, or the code of new buckets, has, so that what is drained would wait for
 * ever. Only disks in service, of nodes that take, count. A storage class that nothing there is in hinders nothing.
 */
unsigned places_suffice(struct server *server, const struct disk_holdings *held, struct error *e);

#endif
