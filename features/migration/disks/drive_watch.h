/* drive_watch - looks at MinIO's drives for a caller that must not hang with one. It looks only when it is asked. Thread: any. */
#ifndef FEATURES_MIGRATION_DISKS_DRIVE_WATCH_H
#define FEATURES_MIGRATION_DISKS_DRIVE_WATCH_H

#include "features/migration/disks/drive_lockout.h"

struct drive_watch *drive_watch_create(const struct minio_drives *drives); /* borrows them */
void drive_watch_destroy(struct drive_watch *watch);
/* The result is of a look that began after the call. False: the drives did not answer in time. */
MUST_CHECK bool drive_watch_look(struct drive_watch *watch, unsigned patience_seconds, struct drive_state *ret);

#endif
