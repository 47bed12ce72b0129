/* media_totals - the disks and their space, added up by medium, for `cairn status`. Pure functions. */
#ifndef SERVER_ADMIN_CLUSTER_MEDIA_TOTALS_H
#define SERVER_ADMIN_CLUSTER_MEDIA_TOTALS_H

#include "common/messages/node_messages.h"

#include <jansson.h>

struct medium_total {
    uint64_t disks, online, full;
    uint64_t total_bytes, free_bytes, used_bytes, dead_bytes; /* of the online disks */
    json_t *filesystems;                          /* whose space is counted */
};

/* Zeroed at first. */
struct media_totals {
    struct medium_total of[MEDIUM_COUNT];
};

/* `entry` is NULL for an absent disk. Directories with the same `filesystem` share its space; NULL means that it is not known. */
void media_totals_add(struct media_totals *totals, uint8_t medium, const struct node_disk_status_entry *entry, const char *filesystem);
/* Frees the totals, and returns a row for each medium that has disks. */
json_t *media_totals_finish(struct media_totals *totals);

#endif
