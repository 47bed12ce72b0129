/* disk_identities - reads MinIO's users, groups, policies and service accounts from its drives, as its export would have them. Blocks. */
#ifndef FEATURES_MIGRATION_DISKS_DISK_IDENTITIES_H
#define FEATURES_MIGRATION_DISKS_DISK_IDENTITIES_H

#include "features/migration/disks/minio_drives.h"
#include "features/migration/users/iam_archive.h"

/* Any file that cannot be read is an error, because it may hold a Deny. The archive needs iam_archive_close(), also after one. */
MUST_CHECK enum errc disk_identities_read(const struct drive_view *view, struct iam_archive *archive, struct error *e);

#endif
