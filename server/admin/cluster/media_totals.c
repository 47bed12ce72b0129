#include "server/admin/cluster/media_totals.h"

#include "features/service/json_set.h"

void media_totals_add(struct media_totals *totals, uint8_t medium, const struct node_disk_status_entry *entry, const char *filesystem)
{
    struct medium_total *total = &totals->of[medium];
    if (total->disks++ == 0) {
        total->filesystems = json_object();
    }
    if (entry == NULL || (entry->state != DISK_ONLINE && entry->state != DISK_FULL)) {
        return;
    }
    total->online++;
    total->full += entry->state == DISK_FULL;
    total->used_bytes += entry->used_bytes;
    total->dead_bytes += entry->dead_bytes;
    if (filesystem == NULL || json_object_get(total->filesystems, filesystem) == NULL) {
        total->total_bytes += entry->total_bytes;
        total->free_bytes += entry->free_bytes;
    }
    if (filesystem != NULL) {
        (void)json_object_set_new(total->filesystems, filesystem, json_true());
    }
}

json_t *media_totals_finish(struct media_totals *totals)
{
    json_t *rows = json_array();
    for (uint8_t medium = MEDIUM_COUNT; medium-- > 0;) {
        const struct medium_total *total = &totals->of[medium];
        if (total->disks == 0) {
            continue;
        }
        json_t *row = json_object();
        json_medium_set(row, medium);
        json_number_set(row, "disks", total->disks);
        json_number_set(row, "disks_online", total->online);
        json_number_set(row, "disks_full", total->full);
        json_number_set(row, "total_bytes", total->total_bytes);
        json_number_set(row, "free_bytes", total->free_bytes);
        json_number_set(row, "dead_bytes", total->dead_bytes);
        json_number_set(row, "used_bytes", total->used_bytes);
        (void)json_array_append_new(rows, row);
        json_decref(total->filesystems);
    }
    return rows;
}
