/*
 * node_pace - tells a disk that is far slower than the node's others (inside storage-node only). Pure.
 *
 * Reads and syncs are judged apart, because a failing disk is often slow at only one of them. Writes usually end in the page cache.
 * Thread: the node's home, except where a function says otherwise. A zeroed struct is a disk that has not been measured.
 */
#ifndef STORAGE_NODE_NODE_PACE_H
#define STORAGE_NODE_NODE_PACE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define PACE_WINDOW_NS UINT64_C(5000000000)
#define PACE_SLOW_TEXT "it is slow: its reads or syncs take more than 250 ms on average"

enum pace_kind { PACE_READ, PACE_SYNC, PACE_KINDS };

/* Written by node_pace.c. */
struct pace_meter {
    _Atomic uint64_t total_ns, call_count; /* in this window */
    uint64_t mean_ns;                      /* of the last window that had calls */
    bool is_measured;                      /* there was such a window, and it is recent */
    unsigned idle_windows, slow_windows;   /* in a row */
};

/* Written by node_pace.c. */
struct disk_pace {
    struct pace_meter meters[PACE_KINDS];
    atomic_bool is_slow; /* read by any thread */
};

void pace_note(struct disk_pace *pace, enum pace_kind kind, uint64_t took_ns); /* any thread */
/* Ends the window of all the node's disks that are in service, and judges each. */
void pace_window_end(struct disk_pace *const *paces, unsigned count);

#endif
