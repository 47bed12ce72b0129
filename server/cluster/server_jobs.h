/*
 * server_jobs - this process's share of the jobs (jobs/README.md): started, hastened, looked at, stopped.
 *
 * Thread: the `server` executor; each function says from where it is called.
 */
#ifndef SERVER_CLUSTER_SERVER_JOBS_H
#define SERVER_CLUSTER_SERVER_JOBS_H

#include "jobs/lifecycle_worker.h"

struct server;
struct server_jobs;

/* After the session is open; from the main thread. */
struct server_jobs *server_jobs_start(struct server *server);
/* There is something new to do. From any thread; NULL is fine. */
void server_jobs_look(struct server_jobs *jobs);
/* From any thread; NULL: all zero. */
void server_jobs_view(struct server_jobs *jobs, struct lifecycle_view *ret_view);
/* Waits for calls under way; from the main thread. NULL is fine. */
void server_jobs_stop(struct server_jobs *jobs);

#endif
