/* disk_freeing - what MinIO's drives themselves must show before a key's files are freed. Blocks. Thread: any. */
#ifndef FEATURES_MIGRATION_DISKS_DISK_FREEING_H
#define FEATURES_MIGRATION_DISKS_DISK_FREEING_H

#include "features/migration/disks/drive_lockout.h"
#include "features/remote/pool/local_source.h"

#include <jansson.h>

bool disk_freeing_sees_writes(const struct minio_drives *drives, const struct drive_state *state); /* since the import began */
/* The write at `known_ns` is exempt, so that a clock that was set back blocks nothing. */
bool disk_freeing_wrote_since(uint64_t last_write_ns, uint64_t known_ns, uint64_t wall_ms);
/* MinIO's last write that the setting SETTING_MINIO_DRIVES records. Drives no longer show it once they are locked. */
uint64_t disk_freeing_recorded_write_ns(const json_t *record);
/* TIMEOUT: nothing may be freed for now, and the text has the remedy. */
MUST_CHECK enum errc disk_freeing_check(const struct drive_view *view, struct error *e);
/* As local_source.key_free. */
MUST_CHECK enum errc disk_freeing_run(const struct drive_view *view, const struct local_freeing *freeing, struct error *e);

#endif
