/*
 * bench_phase - runs one job of the load generator on several threads, and adds up their results.
 *
 * It prints nothing, because gateways use it too, for `cairn speedtest`.
 */
#ifndef TOOLS_BENCH_BENCH_PHASE_H
#define TOOLS_BENCH_BENCH_PHASE_H

#include "tools/bench/bench_worker.h"

struct bench_phase {
    unsigned concurrency;
    uint64_t duration_ms;                                             /* 0: until the job's requests are done */
    void (*watch)(void *data, struct bench_job *job, double seconds); /* about ten times a second; may be NULL */
    void *data;
};

/* Adds to *result. Returns the seconds until the last response. */
double bench_phase_run(const struct bench_phase *phase, struct bench_job *job, struct bench_result *result);

#endif
