/* backup_destination - tells the cluster which backups exist, so that it keeps the tiered data that they refer to. */
#ifndef TOOLS_CLI_CLUSTER_BACKUP_DESTINATION_H
#define TOOLS_CLI_CLUSTER_BACKUP_DESTINATION_H

#include "remote/backup_list.h"
#include "tools/cli/admin_run.h"

struct backup_destination {
    const struct command_call *call;
    const struct s3_client *client;
    bool is_tracked; /* false: the cluster is too old to have tiers */
    bool is_new, has_tiered_data;
    uint64_t oldest_index; /* as the cluster knows it */
};

/* Before the checkpoint is taken. The caller sets the first two fields. */
MUST_CHECK enum errc backup_destination_register(struct backup_destination *destination, struct error *e);
/* After a backup was made and old ones were deleted: reports the oldest that is left. */
MUST_CHECK enum errc backup_destination_report(const struct backup_destination *destination, const struct backup *made, struct error *e);
/* After a failure that has left no backup. Otherwise a mistyped destination would keep deleted data for ever. */
void backup_destination_withdraw(const struct backup_destination *destination);

#endif
