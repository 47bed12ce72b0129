/*
 * live_lane - runs the steps of requests that wait for a source on worker threads, which the remotes share fairly.
 *
 * Thread: a step begins and ends on its executor. Only `work` runs on a worker.
 */
#ifndef FEATURES_MIGRATION_LIVE_LIVE_LANE_H
#define FEATURES_MIGRATION_LIVE_LIVE_LANE_H

#include "common/base/memory_limit.h"
#include "features/remote/pool/remote_pool.h"
#include "features/service/service_context.h"
#include "gateway/request/fair_lane.h"

#define LIVE_DOWNLOAD_BYTES (UINT64_C(2) << 20) /* about what one holds */
#define LIVE_DOWNLOADS_MAX  (memory_share(512 * LIVE_DOWNLOAD_BYTES, 4) / LIVE_DOWNLOAD_BYTES)

struct live_lane {
    struct service_context *process;
    struct fair_lane *workers;
    atomic_bool stops;
    atomic_uint download_count;
};

/* Each remote has one of each, so that slow steps do not delay quick ones. */
enum live_queue { LIVE_QUEUE_READS, LIVE_QUEUE_LISTINGS, LIVE_QUEUE_COPIES };

struct live_step {
    /* The owner sets these, and zeroes the rest. */
    struct live_lane *lane;
    uint64_t bucket_id;
    enum live_queue queue;
    struct executor *executor;
    enum errc (*work)(struct live_step *step, struct error *e);
    void (*done)(struct live_step *step); /* `error` has the result. `work` may not have run */

    struct error error;
    struct meta_bucket bucket; /* this and the next are read before the first run */
    struct meta_migration migration;

    struct meta_call record;
    struct remote *source;
    struct fair_call turn;
    struct task back;
    uint64_t queued_ns;
};

void live_lane_init(struct live_lane *lane, struct service_context *process);
void live_lane_end(struct live_lane *lane); /* waits for the workers */

/* A step that has succeeded may run again. */
void live_step_run(struct live_step *step);
void live_step_end(struct live_step *step);
/* For `work`: opens step->source unless it is open. */
MUST_CHECK enum errc live_step_connect(struct live_step *step, struct error *e);

#endif
