/*
 * drive_lockout - makes MinIO unable to start on its drives, and finds out whether it has written to them. Blocks. Thread: any.
 *
 * MinIO would format a drive that has no format.json. So that file is copied to MINIO_MOVED_FORMAT_PATH, and then replaced by one with a
 * version that no MinIO knows. One that is running stops writing too. A start that is refused still touches the temporary folders.
 */
#ifndef FEATURES_MIGRATION_DISKS_DRIVE_LOCKOUT_H
#define FEATURES_MIGRATION_DISKS_DRIVE_LOCKOUT_H

#include "features/migration/disks/minio_drives.h"

struct drive_state {
    unsigned drive_count, missing_count;
    unsigned locked_count;
    bool has_moved_format;  /* on any drive, so files may have been freed */
    uint64_t last_write_ns; /* as drive_view_last_write_ns(), of the drives that are not locked */
};

struct drive_state drive_state_read(const struct drive_view *view);
/* All drives are present. It is durable when it returns, and can be repeated. */
MUST_CHECK enum errc drive_lockout_apply(const struct drive_view *view, struct error *e);

#endif
