/*
 * server_jobs - this process's share of the jobs (features/jobs/README.md): a voter has the planner, a gateway a worker, `cairn server`
 * both.
 *
 * Thread: they run on the `server` executor; each function says from where it is called.
 */
#ifndef SERVER_CLUSTER_ROLES_SERVER_JOBS_H
#define SERVER_CLUSTER_ROLES_SERVER_JOBS_H

#include "common/base/codec.h"

struct server;
struct server_jobs;

/* After the session is open; from the main thread. */
struct server_jobs *server_jobs_start(struct server *server);
/* There is something new to do. This and the next three from any thread; NULL is fine. */
void server_jobs_look(struct server_jobs *jobs);
/* So far has the wall clock jumped ahead of the day that rules go by; 0: it has not. */
uint64_t server_jobs_day_waits_ms(struct server_jobs *jobs);
bool server_jobs_restores_lack_space(struct server_jobs *jobs);
void server_jobs_metrics_write(struct server_jobs *jobs, struct enc *text);
/* Must precede the cancellation of calls to tiers, which jobs would count as failures of their objects. NULL is fine. */
void server_jobs_retire(struct server_jobs *jobs);
/* Cancels the calls to the sources of migrations, so that shutdown does not wait for them. NULL is fine. */
void server_jobs_hurry(struct server_jobs *jobs);
/* Gives its ranges back, and waits for calls under way; from the main thread. NULL is fine. */
void server_jobs_stop(struct server_jobs *jobs);

#endif
