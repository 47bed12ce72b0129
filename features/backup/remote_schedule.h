/* remote_schedule - the settings of the scheduled backup to a remote (docs/formats/backup.md). Calls block. */
#ifndef FEATURES_BACKUP_REMOTE_SCHEDULE_H
#define FEATURES_BACKUP_REMOTE_SCHEDULE_H

#include "features/backup/restore_record.h"
#include "features/remote/s3_client.h"
#include "features/service/service_context.h"

#define SETTING_BACKUP_SCHEDULE "backup-schedule"

struct remote_schedule {
    /* The operator's. */
    bool was_ever_set;
    char remote[META_REMOTE_NAME_BYTES_MAX + 1]; /* empty: it is off */
    char bucket[BUCKET_NAME_BYTES_MAX + 1], prefix[S3_TEXT_BYTES];
    uint64_t every_s, keep_s; /* the latter 0: nothing is deleted */
    uint64_t set_ms, term;    /* when it was set */

    /* The leader's. They are 0 after the schedule was set. */
    uint64_t run;       /* of the last backup that was begun */
    uint64_t moment_ms; /* of the last one that was completed */
    uint64_t served_ms; /* the asked_ms that was read before that one began */
    /* The collector's. An early backup is due while it differs from served_ms. */
    uint64_t asked_ms;
};

struct remote_schedule remote_schedule_parse(const json_t *json); /* only the operator's part */
MUST_CHECK enum errc remote_schedule_get(struct service_context *process, struct remote_schedule *ret, struct error *e);
MUST_CHECK enum errc remote_schedule_put(struct service_context *process, const struct remote_schedule *schedule, struct error *e);
MUST_CHECK enum errc remote_schedule_put_progress(struct service_context *process, const struct remote_schedule *schedule, struct error *e);

#endif
