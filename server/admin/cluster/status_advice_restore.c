/* Advice after a restore: the next command at each step. */
#include "common/base/mem.h"
#include "server/admin/cluster/status_advice_parts.h"

static void review_advise(const struct advice *advice, const json_t *restore)
{
    const json_t *gap = json_object_get(restore, "gap_seconds");
    char *span = json_is_integer(gap) ? mem_format("up to %lld min", (json_integer_value(gap) + 59) / 60) : mem_strdup("an unknown time");
    advise(flag_of(restore, "root_only") ? advice->problems : advice->notices, "access_review", "cairn recovery finish --access-reviewed",
           "%sThe restore lost the changes of %s. Keys, users, policies, share links and tenants that were revoked or suspended then work "
           "again. Review them with 'cairn access report', repeat those changes, and confirm it.",
           flag_of(restore, "root_only") ? "Only root is served. " : "", span);
    mem_free(span);
}

static void next_step_advise(const struct advice *advice, const json_t *restore)
{
    const json_t *status = advice->status;
    if (flag_of(status, "salvage_is_automatic")) {
        advise(advice->notices, "needs_salvage", status_salvage_command(status),
               "Repair is paused until a salvage has run. It starts automatically once every disk is online or marked as failed.");
    } else if (flag_of(status, "needs_salvage")) {
        advise(advice->notices, "needs_salvage", status_salvage_command(status),
               "The metadata was restored. Until a salvage, repair is paused, and data written or moved after the backup is missing. In a "
               "trial, run 'cairn metadata salvage' instead of the next command.");
    } else if (flag_of(status, "shards_kept")) {
        advise(advice->notices, "shards_kept", "cairn recovery finish",
               "Shards that no object refers to are kept since the recovery. They may be objects that the surviving voter had missed.");
    } else if (flag_of(restore, "on_hold")) {
        advise(advice->notices, "restore_on_hold", "cairn recovery finish",
               "Since the restore, lifecycle rules, inventories, scheduled backups and the mirror to a standby are paused. Leave them so "
               "if this is a trial. Bucket replication and events are not paused.");
    } else if (flag_of(restore, "has_leftovers")) {
        advise(advice->notices, "restore_leftovers", "cairn recovery finish --discard",
               "The disks keep what the restore could not use, and the metadata remembers every deletion meanwhile. Once you know that "
               "nothing is missing, and every disk is back, free both. That cannot be undone.");
    }
}

void status_advice_restore(const struct advice *advice)
{
    const json_t *restore = json_object_get(advice->status, "restore"), *newer = json_object_get(restore, "newer_backup");
    if (json_is_object(newer)) {
        advise(advice->notices, "newer_backup", "cairn recovery restore --help",
               "The data disks have the backup %s, with changes up to %s that this metadata lacks. It stays until you discard the "
               "leftovers. To use it instead, see docs/guides/restore.md.",
               text_of(newer, "name"), text_of(newer, "moment"));
    }
    if (!json_is_object(json_object_get(advice->status, "fork"))) {
        next_step_advise(advice, restore);
    }
    if (flag_of(restore, "needs_review")) {
        review_advise(advice, restore);
    }
}
