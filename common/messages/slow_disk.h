/* slow_disk - how a storage node says that a disk is slow: it gives a reason for a disk in service. Older programs only display it. */
#ifndef COMMON_MESSAGES_SLOW_DISK_H
#define COMMON_MESSAGES_SLOW_DISK_H

#include "common/messages/node_messages.h"

static inline bool disk_entry_is_slow(const struct node_disk_status_entry *entry)
{
    return (entry->state == DISK_ONLINE || entry->state == DISK_FULL) && entry->reason.len > 0;
}

#endif
