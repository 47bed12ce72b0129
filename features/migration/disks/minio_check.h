/* minio_check - what keeps a store from beginning on MinIO's drives. Each error has the remedy. Blocks. */
#ifndef FEATURES_MIGRATION_DISKS_MINIO_CHECK_H
#define FEATURES_MIGRATION_DISKS_MINIO_CHECK_H

#include "features/migration/disks/minio_drives.h"

/* CONFLICT: a process named minio has one of the paths on its command line. One in another container cannot be seen. */
MUST_CHECK enum errc minio_check_not_running(const struct minio_drives *drives, struct error *e);
/* The drives are all on this machine, enough of them are there, and MinIO's stored configuration restricts nothing that would be lost. */
MUST_CHECK enum errc minio_check_importable(const struct drive_view *view, struct error *e);
/* By its stored configuration, or by this process's variables. */
MUST_CHECK enum errc minio_check_uses_ldap(const struct drive_view *view, bool *ret_uses, struct error *e);

#endif
