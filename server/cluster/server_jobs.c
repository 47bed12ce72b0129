#include "server/cluster/server_jobs.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "gateway/s3/s3_lifecycle_rules.h"
#include "server/server.h"

#define LEADS_AFTER_NS UINT64_C(5000000000)
#define REST_MS 60000 /* between looks for buckets whose rules are due */

struct server_jobs {
    struct server *server;
    struct lifecycle_worker *lifecycle;
    bool stopping; /* the executor's */
    struct waiter stopped;
};

static bool applies_rules(void *data)
{
    struct server *server = data;
    return voter_level(server->voter) >= META_JOB_LEVEL && voter_leads_since(server->voter, LEADS_AFTER_NS);
}

/* Where a test has made days short, rules are looked at some times a day as well. */
static void start_there(void *data)
{
    struct server_jobs *jobs = data;
    struct server *server = jobs->server;
    uint64_t day_ms = server->options.lifecycle_day_s * UINT64_C(1000);
    const struct lifecycle_config config = {
        .meta = &server->meta, .env = server->env, .executor = server->completions, .may = applies_rules, .data = server,
        .day_ms = day_ms, .rest_ms = day_ms / 4 < REST_MS ? day_ms / 4 : REST_MS,
    };
    if (day_ms != LIFECYCLE_DAY_MS) {
        LOG_WARN(log_event("lifecycle_day_is_short"), log_u64("seconds", server->options.lifecycle_day_s),
                 log_text("note", "--lifecycle-day is for tests: lifecycle rules delete objects after so many seconds for each day"));
    }
    jobs->lifecycle = lifecycle_worker_start(&config);
}

struct server_jobs *server_jobs_start(struct server *server)
{
    if (server->voter == NULL) {
        return NULL;
    }
    struct server_jobs *jobs = mem_zalloc(sizeof(*jobs));
    jobs->server = server;
    wait_run(server->completions, start_there, jobs);
    return jobs;
}

struct look {
    struct task task;
    struct server_jobs *jobs;
};

static void look_run(struct task *task)
{
    struct look *look = container_of(task, struct look, task);
    if (!look->jobs->stopping) {
        lifecycle_worker_kick(look->jobs->lifecycle);
    }
    mem_free(look);
}

void server_jobs_look(struct server_jobs *jobs)
{
    if (jobs != NULL) {
        struct look *look = mem_zalloc(sizeof(*look));
        *look = (struct look){ .task.run = look_run, .jobs = jobs };
        executor_post(jobs->server->completions, &look->task);
    }
}

void server_jobs_view(struct server_jobs *jobs, struct lifecycle_view *ret_view)
{
    *ret_view = (struct lifecycle_view){ .removed = 0 };
    if (jobs != NULL) {
        lifecycle_worker_view(jobs->lifecycle, ret_view);
    }
}

static void on_stopped(void *data)
{
    struct server_jobs *jobs = data;
    waiter_wake(&jobs->stopped, ERRC_OK);
}

static void stop_there(void *data)
{
    struct server_jobs *jobs = data;
    jobs->stopping = true;
    lifecycle_worker_stop(jobs->lifecycle, on_stopped, jobs);
}

void server_jobs_stop(struct server_jobs *jobs)
{
    if (jobs != NULL) {
        waiter_init(&jobs->stopped);
        wait_run(jobs->server->completions, stop_there, jobs);
        (void)waiter_wait(&jobs->stopped); /* always OK */
        mem_free(jobs);
    }
}
