/* export_dirs - what the directories of `cairn export` hold. It writes nothing there, and keeps servers from starting on them. Blocks. */
#ifndef SERVER_EXPORT_EXPORT_DIRS_H
#define SERVER_EXPORT_EXPORT_DIRS_H

#include "common/base/cluster_size.h"
#include "common/base/id.h"
#include "server/cluster/keys/key_files.h"

#define EXPORT_DIRS_MAX (2 * NODE_DIRS_MAX) /* the disks, and the voters' directories */

struct export_dir {
    char *path; /* absolute */
    int lock_fd, voter_lock_fd;
    struct disk_id disk;  /* zero: it has no shards */
    char *voter_path;     /* the folder that has `metadata`, or NULL */
    struct node_id voter; /* zero for a single server */
};

struct export_dirs {
    struct cluster_id cluster;
    unsigned count;
    struct export_dir of[EXPORT_DIRS_MAX];
};

/* Warns of those that cannot be used. CONFLICT: a server is running. Call export_dirs_close() also after an error. */
MUST_CHECK enum errc export_dirs_open(char *const *patterns, unsigned count, struct export_dirs *ret, struct error *e);
/* INVALID: the path, which need not exist, is inside one of them. */
MUST_CHECK enum errc export_dirs_check_outside(const struct export_dirs *dirs, const char *path, struct error *e);
MUST_CHECK enum errc export_dirs_credentials(const struct export_dirs *dirs, const struct key_files *files, struct credentials *ret,
                                             struct error *e);
void export_dirs_close(struct export_dirs *dirs);

#endif
