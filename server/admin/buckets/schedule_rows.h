/*
 * schedule_rows - what the verbs of inventories and of usage share: a question that is waited for, and a row of kind SCHEDULE as JSON.
 *
 * Thread: an admin command's.
 */
#ifndef SERVER_ADMIN_BUCKETS_SCHEDULE_ROWS_H
#define SERVER_ADMIN_BUCKETS_SCHEDULE_ROWS_H

#include "features/jobs/job_schedule.h"
#include "features/service/job_call.h"

#include <jansson.h>

struct server;

/* The row of that name on a page of job_schedule_query(), between two places of a bucket; NULL: there is none. */
const struct meta_job *schedule_find(const struct meta_jobs_reply *page, uint64_t first_id, uint64_t end_id, struct slice name,
                                     struct job_schedule *ret_schedule);
/* Adds state, job and due; NULL: it has no row, and sleeps. Returns json. */
json_t *schedule_json(const struct job_schedule *schedule, json_t *json);

#endif
