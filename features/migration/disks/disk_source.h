/* disk_source - answers a migration's questions from MinIO's drives, as MinIO would over S3. Blocks. Thread: any. */
#ifndef FEATURES_MIGRATION_DISKS_DISK_SOURCE_H
#define FEATURES_MIGRATION_DISKS_DISK_SOURCE_H

#include "features/migration/disks/minio_drives.h"
#include "features/remote/pool/local_source.h"

struct disk_source {
    struct local_source local;
    struct minio_drives *drives; /* borrowed */
    struct drive_watch *watch;
};

void disk_source_init(struct disk_source *source, struct minio_drives *drives);
void disk_source_end(struct disk_source *source);

#endif
