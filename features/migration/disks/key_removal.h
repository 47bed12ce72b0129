/*
 * key_removal - deletes the files of one key from all of MinIO's drives. Blocks. Thread: any, also two for the same key.
 *
 * | # | Step                                                        | After a crash here                                              |
 * | 1 | On each drive, xl.meta is renamed to DISK_KEY_FREED_NAME.   | One such marker hides the key, and the next job repeats step 1. |
 * | 2 | The key's folders are synced.                               | Likewise. No data has been deleted.                             |
 * | 3 | The parts are deleted whose folders any marker names.       | Likewise. No drive can show the key again.                      |
 * | 4 | The markers are deleted, and then folders that are empty.   | Likewise, or an empty folder remains.                           |
 *
 * It follows no link, and deletes no folder that has anything in it, so the keys below this one are safe.
 */
#ifndef FEATURES_MIGRATION_DISKS_KEY_REMOVAL_H
#define FEATURES_MIGRATION_DISKS_KEY_REMOVAL_H

#include "features/migration/disks/disk_key.h"

/* Whether it is allowed is the caller's decision, unless the key has a marker. UNAVAILABLE: a drive is missing. IO. */
MUST_CHECK enum errc key_removal_run(const struct drive_view *view, const struct disk_key *key, struct error *e);
/* Its place in minio_drives.reader_counts. Step 3 waits for those who began to read the key before step 1. */
unsigned key_removal_reader_slot(struct slice bucket, struct slice name);

#endif
