/* Advice about the metadata backup. */
#include "common/base/wording.h"
#include "server/admin/cluster/status_advice_parts.h"

#include <string.h>

void status_advice_backup(const struct advice *advice)
{
    const json_t *remote = json_object_get(advice->status, "remote_backup");
    if (text_of(remote, "error")[0] != '\0') {
        advise(advice->notices, "remote_backup_fails", "cairn recovery backup", "The metadata backup to the remote %s needs attention: %s.",
               text_of(remote, "remote"), text_of(remote, "error"));
    }
    const json_t *backup = json_object_get(advice->status, "metadata_backup");
    const char *state = text_of(backup, "state");
    const char *cause = text_of(backup, "error")[0] != '\0' ? text_of(backup, "error") : "it is being written, or waits for offline disks";
    if (strcmp(state, "missing") == 0 && number_of(advice->status, "buckets") > 0) {
        advise(advice->notices, "metadata_backup_missing", "cairn disk list",
               "The online disks hold no complete backup of the metadata (%s). If all voters were lost now, only a remote backup "
               "could restore the cluster.",
               cause);
    } else if (strcmp(state, "behind") == 0) {
        advise(advice->notices, "metadata_backup_behind", "cairn disk list",
               "The metadata backup is behind (%s). If all voters were lost now, a restore would lose the changes of the last "
               "%s, apart from the objects that a salvage finds.%s",
               cause, DURATION_OF(number_of(backup, "age_seconds")),
               flag_of(backup, "lacks_deletions")
                   ? " Space is still being freed, so objects that were deleted or overwritten in that time could be unreadable."
                   : "");
    }
}
