/*
 * disk_groups - for each disk, the placement groups that name it. In memory only: it is built when the machine loads its groups.
 */
#ifndef METADATA_MACHINE_DISK_GROUPS_H
#define METADATA_MACHINE_DISK_GROUPS_H

#include "common/base/id_table.h"

void disk_groups_add(struct id_table *index, struct disk_id disk, uint32_t group);
void disk_groups_remove(struct id_table *index, struct disk_id disk, uint32_t group); /* which was added */
/* Returns how many there are. The ids are ascending, and valid until the index changes. */
uint32_t disk_groups_find(const struct id_table *index, struct disk_id disk, const uint32_t **ret_groups);
void disk_groups_free(struct id_table *index);

#endif
