/*
 * pack_job - writes one packed extent, and then moves its objects there with OBJECTS_PACK.
 *
 * Thread: its executor (serial).
 */
#ifndef UPKEEP_PACK_JOB_H
#define UPKEEP_PACK_JOB_H

#include "gateway/data/data_store.h"
#include "upkeep/pack_layout.h"

struct pack_job_result {
    uint64_t bucket_id;
    enum errc write_status, command_status;
    uint64_t packed_count;
    uint64_t bytes; /* of the objects that are no longer inline, whether packed or deleted */
};

struct pack_job_params {
    struct data_store *store;
    struct executor *executor;
    const struct meta_inline_reply *page;                           /* for the bucket and its scheme; needed only during the start */
    struct pack *pack;                                              /* allocated, and not empty; the job frees it */
    void (*done)(void *data, const struct pack_job_result *result); /* once, later */
    void *data;
};

void pack_job_start(const struct pack_job_params *params);

#endif
