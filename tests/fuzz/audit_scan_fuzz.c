/* Fuzz target: an audit file, read backwards in small pieces. Every piece makes progress. */
#include "features/telemetry/search/audit_scan.h"

#include <stdlib.h>

#define PIECE_BYTES 128

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool on_found(struct audit_scan *scan, json_t *record, size_t bytes)
{
    if (!json_is_object(record) || bytes > scan->offset) {
        abort();
    }
    return bytes % 2 == 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct audit_scan scan = { .filter = { .user = "root", .since = "2026-01-01" }, .found = on_found, .offset = size };
    while (scan.offset > 0 && !scan.is_finished) {
        const size_t end = scan.offset, bytes = end < PIECE_BYTES ? end : PIECE_BYTES;
        audit_scan_piece(&scan, slice_of(data + end - bytes, bytes));
        if (scan.offset >= end || scan.offset < end - bytes) {
            abort();
        }
    }
    return 0;
}
