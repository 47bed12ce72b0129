#include "server/admin/buckets/rights_watch.h"

#include "common/base/level.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/identity/store/users_view.h"
#include "features/service/cluster_duty.h"
#include "gateway/access/access_decide.h"
#include "gateway/access/author.h"
#include "gateway/access/policy/operator_action.h"
#include "server/admin/buckets/admin_job.h"
#include "server/admin/buckets/admin_journal.h"
#include "server/admin/buckets/admin_transform.h"
#include "server/server.h"

#include <stdio.h>

#define ROUND_MS  2000
#define PAGE_ROWS 250

struct rights_watch {
    struct server *server;
    struct executor *executor;
    struct cluster_duty duty;
    bool bindings_have_owners;
    struct job_rows job;
};

static bool may_start_jobs(struct author *author)
{
    const struct policy_request request = { .action = slice_str(operator_action_text(MAY_JOB_WRITE)),
                                            .resource = slice_str("*"),
                                            .principal = author->principal,
                                            .value = author_value,
                                            .data = author };
    return author->principal != NULL && access_allows(&request, NULL);
}

static void job_pause(struct server *server, const struct job_rows *job, const char *arn)
{
    struct error e = ERROR_INIT;
    struct job_head head = job->head;
    char why[ERROR_TEXT_BYTES];
    (void)snprintf(why, sizeof(why), "%.140s, who started it, has lost the right to run jobs: resume or cancel it", arn);
    head.state = JOB_PAUSED;
    head.lease = (struct job_lease){ .beat = 0 };
    head.why = slice_str(why);
    if (admin_job_put(server, job, &head, NULL, 0, &e) == 200) { /* otherwise the next round tries again */
        LOG_WARN(log_event("job_paused"), log_u64("job", job->number), log_text("reason", why));
    }
}

static void job_check(struct server *server, const struct job_rows *job)
{
    struct identity_set *set;
    struct author author;
    struct error e = ERROR_INIT;
    if (job->status != ERRC_OK || job->head.state != JOB_RUNNING || !job->head.has_author ||
        users_view_open(&server->context, &set, &e) != ERRC_OK) {
        return;
    }
    author_open(&author, job->head.author, set, slice_str(server->options.region), env_wall_ms(server->env));
    if (users_view_status(set, &e) == ERRC_OK && !may_start_jobs(&author)) {
        job_pause(server, job, author.arn);
    }
    author_close(&author);
    users_view_close(set);
}

static void jobs_check(struct rights_watch *watch)
{
    META_PAGES(pages, 0);
    watch->job.number = 0;
    pages.query = job_rows_query(0, PAGE_ROWS);
    while (meta_pages_next(&watch->server->context, &pages, NULL)) {
        for (uint32_t at = 0; job_rows_next(&pages.call.op.jobs, &at, &watch->job);) {
            job_check(watch->server, &watch->job);
        }
        pages.query = job_rows_query(watch->job.number, PAGE_ROWS); /* a page may end within a job's rows */
    }
}

static void bindings_upgrade(void *data)
{
    struct rights_watch *watch = data;
    watch->bindings_have_owners = admin_transform_owners_fill(watch->server);
}

static void work(struct cluster_duty *duty)
{
    struct rights_watch *watch = container_of(duty, struct rights_watch, duty);
    struct server *server = watch->server;
    if (atomic_load(&server->context.ready) && voter_leads(server->voter) && voter_level(server->voter) >= LEVEL_TENANTS) {
        jobs_check(watch);
        if (!watch->bindings_have_owners) { /* on the thread of the admin requests that change the same setting */
            wait_run(server->admin_jobs, bindings_upgrade, watch);
        }
    }
    cluster_duty_repeat(duty, ROUND_MS);
}

struct rights_watch *rights_watch_start(struct server *server)
{
    if (server->voter == NULL) {
        return NULL;
    }
    struct rights_watch *watch = mem_zalloc(sizeof(*watch));
    watch->server = server;
    watch->executor = server->env->vt->executor_create(server->env, "rights", 1);
    cluster_duty_init(&watch->duty, watch->executor, work);
    cluster_duty_begin(&watch->duty);
    return watch;
}

void rights_watch_stop(struct rights_watch *watch)
{
    if (watch != NULL) {
        cluster_duty_stop(&watch->duty);
        executor_destroy(watch->executor);
        mem_free(watch);
    }
}
