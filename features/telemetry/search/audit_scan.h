/*
 * audit_scan - reads one bounded piece of a process's audit files, backwards from the newest record.
 *
 * A position names its file by inode, so it survives a rotation. Only the audit file and its rotated copies are opened, whatever the
 * position says. Thread: one that may block.
 */
#ifndef FEATURES_TELEMETRY_SEARCH_AUDIT_SCAN_H
#define FEATURES_TELEMETRY_SEARCH_AUDIT_SCAN_H

#include "common/base/error.h"
#include "common/base/slice.h"
#include "features/telemetry/search/audit_filter.h"

#include <stdint.h>

#define AUDIT_SCAN_BYTES      (1U << 20)
#define AUDIT_SCAN_TIME_BYTES 32

struct audit_scan {
    struct audit_filter filter;
    /* During the call, the position is still before the record. Returning false ends the scan after it. */
    bool (*found)(struct audit_scan *scan, json_t *record, size_t bytes);

    uint64_t inode, offset; /* the file's bytes below the offset are still to be read. Inode 0: begin */
    bool is_finished;
    char reached[AUDIT_SCAN_TIME_BYTES]; /* the time of the last record that was examined, or empty */
    uint64_t lost_count, unreadable_count, skipped_file_count;
};

/* NOT_FOUND: the position's file has been removed or truncated. */
MUST_CHECK enum errc audit_scan_run(struct audit_scan *scan, const char *path, struct error *e);
/* Examines the bytes that end at scan->offset, and lowers it by at least one if there are any. Pure. */
void audit_scan_piece(struct audit_scan *scan, struct slice piece);

#endif
