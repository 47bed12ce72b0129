/* disk_format - the disks and media of an admin response as text. */
#ifndef TOOLS_CLI_DISK_FORMAT_H
#define TOOLS_CLI_DISK_FORMAT_H

#include <jansson.h>
#include <stdbool.h>

const char *format_disk_medium(const json_t *disk); /* "unknown" if it has none */
bool format_disk_is_troubled(const json_t *disk);
/* Of a disk or a medium: what is free, and what compaction returns when it is needed. */
long long format_available_bytes(const json_t *disk);
/* All disks, by node and path. */
void format_disks(const json_t *json);
/* For `cairn status`: the totals by medium, and the disks. Of many disks it lists only the worst that need attention. */
void format_status_disks(const json_t *status);

#endif
