/*
 * remote_run - makes one backup at a remote, and deletes the expired ones. Blocks.
 *
 *   step                                         a crash after it leaves
 *   1 record the run, and the destination        tiered data that is kept for longer
 *   2 send the files that are not there          pieces that the next run deletes
 *   3 send the catalog                           a complete backup, and an early next one
 *   4 record its moment
 *   5 delete old catalogs, then unused files     only complete backups
 *   6 release the tiered data of those backups
 */
#ifndef FEATURES_BACKUP_REMOTE_RUN_H
#define FEATURES_BACKUP_REMOTE_RUN_H

#include "features/backup/remote_schedule.h"

struct voter;

/* Updates the schedule's progress. An error with a new moment_ms means that only the cleanup has failed. */
MUST_CHECK enum errc remote_run(struct service_context *process, struct voter *voter, struct remote_schedule *schedule,
                                const atomic_bool *stops, struct error *e);

#endif
