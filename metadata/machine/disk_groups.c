#include "metadata/machine/disk_groups.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

#define FIRST_CAPACITY 16

struct entry {
    struct disk_id disk;
    uint32_t *groups;
    uint32_t count, capacity;
};

void disk_groups_add(struct id_table *index, struct disk_id disk, uint32_t group)
{
    struct entry *entry = id_table_put(index, disk.bytes, sizeof(*entry));
    if (entry->count == entry->capacity) {
        entry->capacity = entry->capacity > 0 ? 2 * entry->capacity : FIRST_CAPACITY;
        entry->groups = mem_realloc(entry->groups, entry->capacity * sizeof(*entry->groups));
    }
    uint32_t at = entry->count++;
    for (; at > 0 && entry->groups[at - 1] > group; at--) {
        entry->groups[at] = entry->groups[at - 1];
    }
    entry->groups[at] = group;
}

void disk_groups_remove(struct id_table *index, struct disk_id disk, uint32_t group)
{
    struct entry *entry = id_table_find(index, disk.bytes);
    ASSERT(entry != NULL);
    uint32_t at = 0;
    while (at < entry->count && entry->groups[at] != group) {
        at++;
    }
    ASSERT(at < entry->count);
    entry->count--;
    memmove(&entry->groups[at], &entry->groups[at + 1], (entry->count - at) * sizeof(*entry->groups));
}

uint32_t disk_groups_find(const struct id_table *index, struct disk_id disk, const uint32_t **ret_groups)
{
    const struct entry *entry = id_table_find(index, disk.bytes);
    *ret_groups = entry != NULL ? entry->groups : NULL;
    return entry != NULL ? entry->count : 0;
}

void disk_groups_free(struct id_table *index)
{
    for (uint32_t i = 0; i < index->count; i++) {
        const struct entry *entry = id_table_at(index, i);
        mem_free(entry->groups);
    }
    id_table_free(index);
}
