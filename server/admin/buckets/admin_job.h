/*
 * admin_job - what the admin verbs of jobs share: one job as it stands, and changes of its rows.
 *
 * Thread: an admin command's; they wait. Those that return `unsigned` give an HTTP status, and set the error unless it is 200.
 */
#ifndef SERVER_ADMIN_BUCKETS_ADMIN_JOB_H
#define SERVER_ADMIN_BUCKETS_ADMIN_JOB_H

#include "features/jobs/job_record.h"
#include "features/service/meta_call.h"
#include "gateway/data/metadata_client.h"
#include "server/admin/admin_routes.h"

#define ADMIN_JOB_TRIES 5 /* to change a job's state, because its worker may write the head between the read and the change */

struct admin_job_view {
    struct meta_call call;
    struct job_rows job; /* of one that has ended: its head alone, and rows NULL */
};

/* *ret_view is to be ended, whatever the status. */
unsigned admin_job_get(struct server *server, uint64_t number, struct admin_job_view **ret_view, struct error *e);
void admin_job_end(struct admin_job_view *view);
json_t *admin_job_json(struct server *server, const struct job_rows *job);
unsigned admin_job_submit(struct server *server, const struct job_head *head, uint64_t *ret_number, struct error *e);
/* Gives the job that lives this head, and makes the other changes. 409: it has changed since it was read. */
unsigned admin_job_put(struct server *server, const struct job_rows *job, const struct job_head *head, const struct meta_job_change *others,
                       uint32_t other_count, struct error *e);
/* The answer of the verbs that change one. */
unsigned admin_job_answer(struct server *server, uint64_t number, json_t **ret_json, struct error *e);
/* Makes who sent the request the job's author. The head borrows the body. */
void admin_job_author_set(const struct admin_query *query, struct job_head *head);
/* The body's "id"; 0: it has none. */
uint64_t admin_job_number(const struct admin_query *query);
/* 409 while the cluster is below the level of jobs. */
unsigned admin_job_level_check(struct server *server, struct error *e);

#endif
