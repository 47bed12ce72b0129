/* backup_extent - the last extent ids belong to the metadata backup (docs/formats/backup.md). They have no session and no record. */
#ifndef COMMON_BASE_BACKUP_EXTENT_H
#define COMMON_BASE_BACKUP_EXTENT_H

#include "common/base/id.h"

#define BACKUP_EXTENT_FIRST ((struct extent_id){ { 0xff } })
#define BACKUP_EXTENT_FILE_KIND 3 /* the second byte, for a part of a checkpoint */

static inline bool extent_id_is_backup(struct extent_id id)
{
    return id.bytes[0] == BACKUP_EXTENT_FIRST.bytes[0];
}

/* A piece of the log, or a catalog. A full disk accepts these. */
static inline bool extent_id_is_backup_log(struct extent_id id)
{
    return extent_id_is_backup(id) && id.bytes[1] != BACKUP_EXTENT_FILE_KIND;
}

#endif
