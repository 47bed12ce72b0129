/* remote_keeper - makes the scheduled backups to a remote while its voter leads. It has its own thread; start and stop block. */
#ifndef FEATURES_BACKUP_REMOTE_KEEPER_H
#define FEATURES_BACKUP_REMOTE_KEEPER_H

#include "features/backup/remote_schedule.h"

struct remote_keeper;
struct voter;

struct remote_backup_status {
    struct remote_schedule schedule; /* zeroed unless this voter leads */
    struct error obstacle;           /* of the last attempt */
};

struct remote_keeper *remote_keeper_start(struct service_context *process, struct voter *voter);
/* These two accept NULL. */
void remote_keeper_stop(struct remote_keeper *keeper);
struct remote_backup_status remote_keeper_status(struct remote_keeper *keeper);
/* Stamps and stores a schedule, whose first backup is due at once. Blocks. */
MUST_CHECK enum errc remote_keeper_schedule(struct remote_keeper *keeper, struct remote_schedule schedule, struct error *e);
bool remote_schedule_is_paused(const struct remote_schedule *schedule, struct voter *voter); /* by a restore */

#endif
