/*
 * disk_log_rows - what disk_logs.h knows of each disk, and the settings that keep it: one row for each storage node.
 *
 * The row of the zero node id is the one setting that older releases and `cairn server` use for all disks. A disk that changes its
 * row stays in the old one until the new one is written. Bytes: docs/formats/metadata.md. Thread: admin_jobs.
 */
#ifndef SERVER_FSCK_DISK_LOG_ROWS_H
#define SERVER_FSCK_DISK_LOG_ROWS_H

#include "common/base/id_table.h"

struct service_context;

struct disk_log {
    struct disk_id disk;
    uint64_t opened_ms, written, damage;
    bool doubted;
    bool in_run;                    /* the fsck under way looks at it */
    struct node_id row, stored_row; /* where it belongs, and where the metadata has it */
};

struct disk_log_rows {
    struct id_table disks; /* of struct disk_log */
    struct id_table rows;
    unsigned changed_count; /* rows that are not written yet */
};

/* Replaces the contents. False: the metadata has not answered. */
bool disk_log_rows_load(struct disk_log_rows *rows, struct service_context *process, bool has_node_rows);
void disk_log_rows_free(struct disk_log_rows *rows); /* leaves them empty */

/* Finds or adds the disk, which belongs to this row from now on. */
struct disk_log *disk_log_rows_put(struct disk_log_rows *rows, struct disk_id disk, struct node_id row);
void disk_log_rows_change(struct disk_log_rows *rows, const struct disk_log *log);
void disk_log_rows_remove(struct disk_log_rows *rows, const struct disk_log *log);
/* Writes the rows that have changed. False: one has failed, and it and the rest stay changed. */
bool disk_log_rows_write(struct disk_log_rows *rows, struct service_context *process);

#endif
