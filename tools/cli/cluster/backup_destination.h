/* backup_destination - tells the cluster which backups exist, so that it keeps the tiered data that they refer to. */
#ifndef TOOLS_CLI_CLUSTER_BACKUP_DESTINATION_H
#define TOOLS_CLI_CLUSTER_BACKUP_DESTINATION_H

#include "features/remote/backup_list.h"
#include "tools/cli/admin_run.h"

struct backup_destination {
    const struct command_call *call;
    const struct s3_client *client;
    bool is_tracked; /* false: the cluster is too old to have tiers */
    bool is_new, has_tiered_data;
    uint64_t oldest_index; /* as the cluster knows it */
};

/* Comes first, so that a mistyped destination does not keep deleted data for ever. The caller sets the first two fields. */
MUST_CHECK enum errc backup_destination_test(const struct backup_destination *destination, struct error *e);
/* Before the checkpoint is taken. */
MUST_CHECK enum errc backup_destination_register(struct backup_destination *destination, struct error *e);
/* Before the backup's list is written. CONFLICT: the cluster has stopped keeping data for it, so it needs a newer checkpoint. */
MUST_CHECK enum errc backup_destination_confirm(struct backup_destination *destination, const struct backup *backup, struct error *e);
/* After a backup was made and old ones were deleted: reports the oldest that is left. */
MUST_CHECK enum errc backup_destination_report(const struct backup_destination *destination, const struct backup *made, struct error *e);

#endif
