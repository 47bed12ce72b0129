/*
 * copy_guard - keeps a copy of a single server's directories from deleting the remote data that it shares with the original.
 *
 * A copy has the original's disk ids in files with other inodes. It records the original like a destination of backups, which keeps dead
 * bundles until the operator has it forgotten. A restored cluster needs none of this: the destination of its own backup has that effect.
 */
#ifndef SERVER_CLUSTER_COPY_GUARD_H
#define SERVER_CLUSTER_COPY_GUARD_H

#include "server/datadir/data_dir.h"

#define COPY_GUARD_DESTINATION "original"
#define COPY_GUARD_MARK_BYTES  (ID_BYTES + 8)

struct service_context;

/* A zeroed one does nothing. */
struct copy_guard {
    unsigned count;
    uint8_t marks[SERVER_DIRS_MAX][COPY_GUARD_MARK_BYTES];
};

void copy_guard_init(struct copy_guard *guard, const struct data_dirs *dirs);
/* Blocks. Call it repeatedly: it does nothing once it has succeeded. */
void copy_guard_run(struct copy_guard *guard, const struct service_context *process);

#endif
