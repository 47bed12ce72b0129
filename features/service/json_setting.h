/* json_setting - settings of the metadata whose value is a JSON object (docs/formats/metadata.md). Thread: any that may block. */
#ifndef FEATURES_SERVICE_JSON_SETTING_H
#define FEATURES_SERVICE_JSON_SETTING_H

#include "common/base/error.h"

#include <jansson.h>

#define SETTING_RECOVERY_FILE "recovery-file" /* an operator has one */
#define SETTING_RESTORED_KEYS "restored-keys" /* the KMS keys since the last `cairn metadata rebuild` */
#define SETTING_STORED_PARITY "stored-parity" /* of `cairn server`: the most parity shards of any extent when it was upgraded */
#define SETTING_RESTORE       "restore"       /* whether a salvage has followed it */
#define SETTING_RESTORE_HOLD   "restore-hold"  /* not empty: the store may be a trial, so its mirror does not resume */
#define SETTING_KMS_INDEX     "kms-index"     /* every KMS key and alias has the term of its account */
#define SETTING_MINIO_DRIVES   "minio-drives"  /* the store began on them (docs/formats/minio-disks.md) */
#define SETTING_MACHINES      "machines"      /* which are to be replaced or removed */
#define SETTING_RESTORE_RECORD "restore-record"    /* features/backup/restore_record.h */
#define SETTING_ROOT_ONLY      "restore-root-only" /* not empty: nobody else is served until access has been reviewed */

struct service_context;

/* Gives an object, which is empty if the setting does not exist; NULL with `e` set: it is unknown or malformed. */
json_t *json_setting_get(struct service_context *process, const char *name, struct error *e);
/* Takes the value. */
MUST_CHECK enum errc json_setting_put(struct service_context *process, const char *name, json_t *value, struct error *e);

#endif
