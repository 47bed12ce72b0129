/*
 * Writes that meet a stall, because flushes or compactions are behind.
 *
 * RocksDB 7.8 ends a stalled write when background work fails. 9.10 keeps it waiting while it tries to recover, which on a full or dead
 * disk is for ever. With the newer versions a write therefore never waits inside RocksDB: it is refused, and tried again from here.
 */
#include "common/io/kv_rocksdb_parts.h"

#include <unistd.h>

#define PAUSE_US_MIN   500u
#define PAUSE_US_MAX   128000u /* each refused try counts against the rate that RocksDB allows, so the pauses must grow */
#define IDLE_LOOKS_MAX 12u     /* about 0.6 s, far longer than the gap between two background jobs */
#define FAILURES_MAX   2u      /* of background jobs during one wait; RocksDB repeats a failed one every second */

rocksdb_writeoptions_t *rocks_write_options(void)
{
    rocksdb_writeoptions_t *options = rocksdb_writeoptions_create();
    rocksdb_writeoptions_disable_WAL(options, 1);
    rocksdb_writeoptions_set_no_slowdown(options, CAIRN_ROCKSDB_MAJOR > 7);
    return options;
}

static bool is_idle_after_failure(struct rocks *rocks)
{
    return rocks_property(rocks, "rocksdb.background-errors") > 0 && rocks_property(rocks, "rocksdb.num-running-flushes") == 0 &&
           rocks_property(rocks, "rocksdb.num-running-compactions") == 0;
}

enum errc rocks_write(struct rocks *rocks, rocksdb_writebatch_t *batch, struct error *e, const char *what)
{
    unsigned pause_us = PAUSE_US_MIN;
    unsigned idle_looks = 0;
    uint64_t failures_before = 0;
    for (bool is_first = true;; is_first = false) {
        char *text = NULL;
        rocksdb_write(rocks->db, rocks->write, batch, &text);
        const enum errc rc = rocks_check(text, e, what);
        if (rc != ERRC_WOULD_BLOCK) {
            return rc;
        }
        const uint64_t failures = rocks_property(rocks, "rocksdb.background-errors");
        if (is_first) {
            failures_before = failures;
        }
        idle_looks = is_idle_after_failure(rocks) ? idle_looks + 1 : 0;
        /* After any other failure of background work the write itself fails, with the cause. */
        if (idle_looks > IDLE_LOOKS_MAX || failures > failures_before + FAILURES_MAX) {
            return error_set(e, ERRC_NO_SPACE, "%s: there is no space for the compaction that writes wait for", what);
        }
        (void)usleep(pause_us);
        if (pause_us < PAUSE_US_MAX) {
            pause_us *= 2;
        }
    }
}
