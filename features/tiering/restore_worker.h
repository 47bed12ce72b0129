/*
 * restore_worker - finds pending restores and carries them out. The leader runs it; two at a time would only repeat work.
 *
 *   each second:  are any pending? -> survey of their buckets
 *   each turn:    the next queue (restore_queue.h) continues a copy, or looks for its next request (restore_copy.h)
 *
 * A request that fails stays pending and is offered again in the next pass. features/jobs/lifecycle/restore_expiry.h ends restores.
 * Thread: its executor (serial).
 */
#ifndef FEATURES_TIERING_RESTORE_WORKER_H
#define FEATURES_TIERING_RESTORE_WORKER_H

#include "gateway/data/data_store.h"

struct restore_worker;

struct restore_worker_config {
    struct data_store *store;
    struct executor *executor;
    bool (*may)(void *data); /* false: this process does not lead, or the cluster's level is too low. NULL: always */
    void *may_data;
    uint64_t day_ms; /* of lifecycle rules; not 0 */
};

struct restore_counters {
    _Atomic uint64_t completed, failures;
    atomic_bool lacks_space; /* a request waits for it */
};

struct restore_worker *restore_worker_start(const struct restore_worker_config *config);
void restore_worker_stop(struct restore_worker *worker, void (*done)(void *data), void *data); /* freed before done, which runs later */
const struct restore_counters *restore_worker_counters(const struct restore_worker *worker);   /* any thread */

#endif
