/*
 * bucket_report - the parts of `cairn status` that come from every bucket, quota, account or journal.
 *
 * With few buckets, each status reads them afresh. With many, the leader reads them in the background, and the status has their age.
 * Thread: start and stop on main; bucket_report_add() on admin_jobs. The background work has a thread of its own.
 */
#ifndef SERVER_ADMIN_BUCKETS_BUCKET_REPORT_H
#define SERVER_ADMIN_BUCKETS_BUCKET_REPORT_H

#include "common/base/error.h"

#include <jansson.h>
#include <stdint.h>

struct server;
struct bucket_report;

struct bucket_report *bucket_report_start(struct server *server); /* NULL where the process is no voter */
void bucket_report_stop(struct bucket_report *report);            /* after admin_jobs has ended; NULL is fine */
MUST_CHECK enum errc bucket_report_add(struct server *server, uint64_t bucket_count, json_t *status, struct error *e);

/* admin_lifecycle.c: like lifecycle_asleep_json(), but read now, and on any thread that may block. */
json_t *lifecycle_asleep_find(struct server *server, bool *ret_complete);

#endif
