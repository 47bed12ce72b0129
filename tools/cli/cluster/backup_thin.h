/*
 * backup_thin - deletes old backups of a cluster's metadata, and the files that only they had.
 *
 *   1 the lists of the old backups are read   2 so are those that stay   3 the old lists are deleted
 *   4 so are the files that the old ones named and none that stays does
 * A crash after 3 leaves files that no backup names; nothing that stays ever names a missing one. A backup that is being made
 * meanwhile builds upon one that is younger than BACKUP_KEEP_MIN_S, so that its files stay too.
 */
#ifndef TOOLS_CLI_CLUSTER_BACKUP_THIN_H
#define TOOLS_CLI_CLUSTER_BACKUP_THIN_H

#include "features/remote/backup_list.h"

#include <time.h>

#define BACKUP_KEEP_MIN_S 86400

struct backup_thinned {
    uint64_t backups, files;
};

/*
 * Deletes backups that were made before `until`, but for the newest one.
 * CORRUPT: a list is damaged, so what it needs is not known; nothing was deleted. Others: as s3_client.
 */
MUST_CHECK enum errc backup_thin(const struct s3_client *client, const char *cluster, time_t until, struct backup_thinned *ret,
                                 struct error *e);

/* The form of a backup's time, UTC. */
void backup_stamp(time_t time, char ret_stamp[BACKUP_MADE_BYTES]);

#endif
