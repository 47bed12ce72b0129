/* disk_reports - what any number of storage nodes have reported about their disks. A struct that is all zero is empty. */
#ifndef SERVER_CLUSTER_DISKS_DISK_REPORTS_H
#define SERVER_CLUSTER_DISKS_DISK_REPORTS_H

#include "common/base/id_table.h"
#include "common/messages/node_messages.h"

struct disk_reports {
    struct id_table table;          /* of struct node_disk_status_entry */
    struct disk_report_text *texts; /* what their slices point into */
};

/* Copies an encoded node_disk_status_reply. Of two reports about a disk the first one counts. Errors: CORRUPT. */
MUST_CHECK enum errc disk_reports_add(struct disk_reports *reports, struct slice encoded);
/* NULL if no node has reported the disk. */
const struct node_disk_status_entry *disk_reports_find(const struct disk_reports *reports, struct disk_id disk);
void disk_reports_free(struct disk_reports *reports);

#endif
