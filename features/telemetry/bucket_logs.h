/*
 * bucket_logs - S3 access logs: the lines of each bucket gather, and become an object in its target.
 *
 *   a batch: ASKED (its bucket's configuration) -> waits until it is due or full -> ASKED (the target) -> SEALED -> WRITTEN -> COMMITTED
 *
 * A batch is of one revision of its bucket and of one day: a new configuration begins another. What may do later is tried again under the
 * same key; what is refused is dropped, logged and counted, as are lines for which there is no room.
 * Thread: bucket_logs_add() any; all else the caller's executor, one batch at a time.  Memory: BUCKET_LOGS_BYTES_MAX of lines.
 */
#ifndef FEATURES_TELEMETRY_BUCKET_LOGS_H
#define FEATURES_TELEMETRY_BUCKET_LOGS_H

#include "features/service/job_call.h"
#include "gateway/data/data_store.h"
#include "gateway/request/request_record.h"

#define BUCKET_LOG_FILE_BYTES (8u << 20)
#define BUCKET_LOGS_BYTES_MAX (64u << 20) /* from half of it on the oldest batches go early */

struct bucket_logs_config {
    struct job_caller caller;
    struct data_store *store;
    struct account_source accounts;
    struct slice region;
    uint64_t interval_ms;
};

struct bucket_logs_figures {
    _Atomic uint64_t delivered, dropped, waiting; /* lines */
};

struct bucket_logs *bucket_logs_create(const struct bucket_logs_config *config);
void bucket_logs_add(struct bucket_logs *logs, const struct request_record *record);
const struct bucket_logs_figures *bucket_logs_figures(const struct bucket_logs *logs);
/* Tries all that waits once; where failures take long the rest is dropped. So are lines that come after `done`. */
void bucket_logs_stop(struct bucket_logs *logs, void (*done)(void *data), void *data);
void bucket_logs_destroy(struct bucket_logs *logs); /* NULL is fine; stopped, and the executor has run all that was posted */

#endif
