/* backup_extent - the last extent ids belong to the metadata backup (docs/formats/backup.md). They have no session and no record. */
#ifndef COMMON_BASE_BACKUP_EXTENT_H
#define COMMON_BASE_BACKUP_EXTENT_H

#include "common/base/id.h"

#define BACKUP_EXTENT_FIRST ((struct extent_id){ { 0xff } })

static inline bool extent_id_is_backup(struct extent_id id)
{
    return id.bytes[0] == BACKUP_EXTENT_FIRST.bytes[0];
}

#endif
