/*
 * job_json - a job as the admin API and its report show it (server/admin/openapi/jobs.yaml). Pure; thread: any.
 */
#ifndef FEATURES_JOBS_JOB_JSON_H
#define FEATURES_JOBS_JOB_JSON_H

#include "features/jobs/job_record.h"

struct json_t;

/* With the head's own counts and samples. now_ms: for the speed of one that has not ended. Gives. */
struct json_t *job_json(uint64_t number, const struct job_head *head, uint64_t now_ms);
/* Where the report of this job is, in its bucket: ends with a slash. */
void job_report_prefix(struct enc *key, uint64_t number, const struct job_head *head);

#endif
