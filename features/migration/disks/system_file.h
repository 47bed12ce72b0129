/* system_file - MinIO's own files, which it stores as objects: its configuration, its identities, and the settings of buckets. Blocks. */
#ifndef FEATURES_MIGRATION_DISKS_SYSTEM_FILE_H
#define FEATURES_MIGRATION_DISKS_SYSTEM_FILE_H

#include "features/migration/disks/minio_drives.h"

#include <jansson.h>

#define SYSTEM_FILE_BYTES_MAX (16u << 20)

/* `path` is below the system folder. NOT_FOUND only if the drives prove it. Other errors name the file, and never quote it. */
MUST_CHECK enum errc system_file_read(const struct drive_view *view, struct slice path, struct enc *ret_bytes, struct error *e);
/* A JSON object, which may be encrypted. The caller owns *ret_json. */
MUST_CHECK enum errc system_file_json(const struct drive_view *view, struct slice path, json_t **ret_json, struct error *e);
/* One member of a bucket's settings, such as "PolicyConfigJSON". Empty: it is not set. */
MUST_CHECK enum errc system_file_bucket_setting(const struct drive_view *view, struct slice bucket, const char *member,
                                                struct enc *ret_text, struct error *e);
/* 0: MinIO has not recorded it. */
MUST_CHECK enum errc system_file_pool_count(const struct drive_view *view, unsigned *ret_count, struct error *e);

#endif
