/*
 * traffic_history - a gateway's requests, errors and bytes during the last 15 minutes.
 *
 * A timer samples the counters that the metrics use, so requests pay nothing. Steps end at multiples of TRAFFIC_STEP_MS on the wall clock,
 * which lines up the histories of different gateways. Thread: any but the executor's.
 */
#ifndef SERVER_METRICS_TRAFFIC_HISTORY_H
#define SERVER_METRICS_TRAFFIC_HISTORY_H

#include "gateway/request/handlers.h"

#define TRAFFIC_STEP_MS   2000
#define TRAFFIC_STEPS_MAX 450

enum traffic_count { TRAFFIC_REQUESTS, TRAFFIC_CLIENT_ERRORS, TRAFFIC_SERVER_ERRORS, TRAFFIC_RECEIVED, TRAFFIC_SENT, TRAFFIC_COUNTS };

struct traffic_step {
    uint64_t counts[TRAFFIC_COUNTS];
};

struct traffic_history;

struct traffic_history *traffic_history_start(struct env *env, struct executor *executor, struct gateway *gateway);
void traffic_history_stop(struct traffic_history *history); /* frees it; NULL is fine */
/*
 * Copies the steps up to `until_ms`, newest first, and returns their number. If that time is not within the last seconds, the clocks
 * disagree, and the newest step stands for it.
 */
size_t traffic_history_read(struct traffic_history *history, uint64_t until_ms, struct traffic_step ret_steps[TRAFFIC_STEPS_MAX]);

#endif
