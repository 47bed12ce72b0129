#include "common/messages/disk_changes.h"

#include "common/messages/fields.h"
#include "common/messages/node_messages.h"

static FIELDS(disk_changes_cursor, U64(disk_changes_cursor, epoch), UINT(disk_changes_cursor, number));
static FIELDS(disk_change,
    RAW(disk_change, disk.bytes),
    U8(disk_change, state, DISK_ONLINE, DISK_ABSENT),
    UINT(disk_change, total_bytes),
    UINT(disk_change, free_bytes));
static FIELDS(disk_changes,
    PART(disk_changes, cursor, disk_changes_cursor),
    UINT(disk_changes, map_revision),
    LIST(disk_changes, count, changes, DISK_CHANGES_MAX, disk_change));

FIELDS_MESSAGE(disk_changes_cursor)
FIELDS_MESSAGE(disk_changes)
