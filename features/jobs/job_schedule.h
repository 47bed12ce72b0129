/*
 * job_schedule - a job that a bucket has again and again: its row of kind SCHEDULE (docs/formats/jobs.md), and when it is due.
 *
 * An inventory has such a row, and so has a prefix whose usage is tracked. Pure; thread: any. What is decoded borrows the bytes.
 */
#ifndef FEATURES_JOBS_JOB_SCHEDULE_H
#define FEATURES_JOBS_JOB_SCHEDULE_H

#include "features/jobs/job_record.h"

/* Stored: append only. */
enum schedule_state {
    SCHEDULE_NEW,      /* due at once */
    SCHEDULE_OFF,      /* an inventory that is not enabled */
    SCHEDULE_RUNNING,
    SCHEDULE_DONE,     /* its newest job is; likewise: */
    SCHEDULE_FAILED,
    SCHEDULE_CANCELED,
};

struct job_schedule {
    struct slice name; /* the inventory's id; BUCKET/PREFIX */
    uint8_t state;     /* enum schedule_state */
    uint64_t job;      /* the newest; 0: none */
    uint64_t due_ms;   /* of the next one, by the rules' clock */
};

void job_schedule_encode(struct enc *enc, const struct job_schedule *in);
/* CORRUPT; FORMAT: of a newer release. */
MUST_CHECK enum errc job_schedule_decode(struct slice bytes, struct job_schedule *ret);
const char *job_schedule_word(enum schedule_state state);

static inline bool job_schedule_is_inventory(uint64_t row_id)
{
    return row_id % META_SCHEDULE_PLACES < META_SCHEDULE_INVENTORIES;
}
/* For the rows of one bucket from a place on, and those of other buckets behind them. */
static inline struct meta_query job_schedule_query(uint64_t bucket_id, unsigned place)
{
    return (struct meta_query){ .type = META_QRY_JOBS, .from = META_JOB_SCHEDULE, .bucket_id = meta_schedule_id(bucket_id, place) - 1 };
}

enum schedule_period { SCHEDULE_HOURLY, SCHEDULE_DAILY, SCHEDULE_WEEKLY };
/* The beginning of the next hour, day or Sunday, UTC, where a day has day_ms. */
uint64_t job_schedule_next_ms(enum schedule_period period, uint64_t now_ms, uint64_t day_ms);
bool job_schedule_is_due(const struct job_schedule *schedule, uint64_t now_ms, uint64_t day_ms);
/* Its job has ended so. One that failed comes again the next day; a walk for usage rests nine times as long as it took, a day at most. */
void job_schedule_end(struct job_schedule *schedule, const struct job_head *head);

struct job_order { /* the `text` of such a job's head, whose `number` is the row's generation */
    uint64_t row_id;
    bool is_parquet;      /* this and the next ones: of an inventory (s3_inventory.h) */
    uint32_t columns;
    struct slice account;
    uint8_t mode;         /* enum sse_mode. Not NONE: from level 10 on */
    struct slice key_id;
    struct slice pins; /* of its destination (gateway/access/name_pin.h). From level 11 on */
};
void job_order_encode(struct enc *enc, const struct job_order *in);
bool job_order_decode(struct slice bytes, struct job_order *ret);

#endif
