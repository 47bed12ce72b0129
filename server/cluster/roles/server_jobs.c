#include "server/cluster/roles/server_jobs.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/identity/store/users_directory.h"
#include "features/identity/store/users_view.h"
#include "features/jobs/job_identities.h"
#include "features/jobs/job_planner.h"
#include "features/jobs/job_worker.h"
#include "features/migration/copy/copier.h"
#include "features/migration/copy/migration_job.h"
#include "features/remote/pool/remote_pool.h"
#include "features/tiering/remote_tiers.h"
#include "features/tiering/restore_worker.h"
#include "gateway/s3/documents/s3_lifecycle_rules.h"
#include "gateway/s3/metric_text.h"
#include "server/cluster/cluster.h"
#include "server/cluster/voter_clocks.h"
#include "server/server.h"

struct server_jobs {
    struct server *server;
    struct block_cipher *cipher;
    struct job_planner *planner; /* NULL where the process has none, like the next two */
    struct restore_worker *restorer;
    struct job_worker *worker;
    struct executor *lookups;    /* may block; NULL until a job needs identities */
    bool stopping;               /* the executor's, like the next */
    unsigned running;
    struct waiter stopped;
};

static unsigned leaders_level(void *data)
{
    struct voter *voter = ((struct server_jobs *)data)->server->voter;
    return voter_leads_since(voter, 0) ? voter_level(voter) : 0;
}

static void job_begun(void *data)
{
    struct server_jobs *jobs = data;
    if (jobs->worker != NULL && !jobs->stopping) {
        job_worker_kick(jobs->worker);
    }
}

static void voters_answered(void *data, bool agreed)
{
    job_planner_agreed(((struct server_jobs *)data)->planner, agreed);
}

static void voters_ask(void *data, uint64_t wall_ms)
{
    voter_clocks_ask(((struct server_jobs *)data)->server, wall_ms, voters_answered, data);
}

static void planner_start(struct server_jobs *jobs)
{
    struct server *server = jobs->server;
    const struct job_planner_config config = { .caller = { &server->meta, server->env, server->completions },
                                               .level = leaders_level,
                                               .begun = job_begun,
                                               .ask_voters = server->cluster != NULL ? voters_ask : NULL,
                                               .data = jobs,
                                               .day_ms = server->options.lifecycle_day_s * UINT64_C(1000),
                                               .map = server->map };
    if (config.day_ms != LIFECYCLE_DAY_MS) {
        LOG_WARN(
            log_event("lifecycle_day_is_short"), log_u64("seconds", server->options.lifecycle_day_s),
            log_text("note",
                     "--lifecycle-day is for tests: lifecycle rules count this many seconds as a day, and delete objects accordingly"));
    }
    jobs->planner = job_planner_start(&config);
}

static bool may_restore(void *data)
{
    return leaders_level(data) >= META_TIER_LEVEL;
}

static void restorer_start(struct server_jobs *jobs)
{
    struct server *server = jobs->server;
    const struct restore_worker_config config = { .store = &server->store,
                                                  .executor = server->completions,
                                                  .may = may_restore,
                                                  .may_data = jobs,
                                                  .day_ms = server->options.lifecycle_day_s * UINT64_C(1000) };
    jobs->restorer = restore_worker_start(&config);
}

/* Workers begin before the directory of users does, which happens on their executor. */
static bool account_find(void *data, enum account_question question, struct slice text, struct principal **ret_found)
{
    struct users_directory *directory = ((struct server *)data)->context.identities;
    return directory != NULL && users_directory_accounts(directory).find(directory, question, text, ret_found);
}

static void accounts_refresh(void *data, void (*done)(void *data, enum errc status), void *done_data)
{
    struct users_directory *directory = ((struct server *)data)->context.identities;
    if (directory != NULL) {
        users_directory_accounts(directory).refresh(directory, done, done_data);
    } else {
        done(done_data, ERRC_UNAVAILABLE);
    }
}

static enum errc identities_read(struct server *server, struct job_identities *identities)
{
    struct identity_set *set;
    struct error e = ERROR_INIT;
    enum errc rc = users_view_open(&server->context, &set, &e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (identities->stored_author.len > 0) {
        author_open(&identities->author, identities->stored_author, set, slice_str(server->options.region), env_wall_ms(server->env));
    }
    for (unsigned side = 0; side < JOB_SIDES; side++) {
        const struct slice id = identities->owner_ids[side];
        struct principal *owner = id.len > 0 ? identity_account(set, ACCOUNT_BY_CANONICAL_ID, id) : NULL;
        identities->owners[side] = owner != NULL ? principal_ref(owner) : NULL;
    }
    rc = users_view_status(set, &e);
    users_view_close(set);
    return rc;
}

static void identities_run(struct task *task)
{
    struct job_identities *identities = container_of(task, struct job_identities, asked);
    const struct server_jobs *jobs = identities->act->run->shop->directory.data;
    identities->status = identities_read(jobs->server, identities);
    executor_post(jobs->server->completions, &identities->answered);
}

static void identities_look_up(void *data, struct job_identities *identities)
{
    struct server_jobs *jobs = data;
    if (jobs->lookups == NULL) {
        jobs->lookups = jobs->server->env->vt->executor_create(jobs->server->env, "job-rights", 1);
    }
    identities->asked.run = identities_run;
    executor_post(jobs->lookups, &identities->asked);
}

static void start_there(void *data)
{
    struct server_jobs *jobs = data;
    struct server *server = jobs->server;
    bool alone = server->cluster == NULL;
    if (server->voter != NULL) {
        planner_start(jobs);
        restorer_start(jobs);
    }
    if (alone || server->voter == NULL) {
        jobs->cipher = server_version_cipher(server);
        jobs->worker =
            job_worker_start(&(const struct job_worker_config){ .store = &server->store,
                                                                .executor = server->completions,
                                                                .cipher = jobs->cipher,
                                                                .alone = alone,
                                                                .guests = { &migration_job, &migration_verify_job, server->context.copier },
                                                                .accounts = { account_find, accounts_refresh, server, NULL },
                                                                .directory = { identities_look_up, jobs },
                                                                .name = alone ? "server" : server->cluster->identity.name });
    }
}

static unsigned current_mirror_count(struct service_context *process)
{
    struct voter_status status;
    voter_status(server_of(process)->voter, &status);
    return status.replicas_behind == 0 ? status.replicas_wanted : 0;
}

static uint64_t dead_bytes(struct service_context *process, struct disk_id disk)
{
    return node_disk_dead_bytes(server_of(process)->node, disk);
}

struct server_jobs *server_jobs_start(struct server *server)
{
    struct server_jobs *jobs = mem_zalloc(sizeof(*jobs));
    jobs->server = server;
    server->context.copier = copier_create(&(const struct copier_config){ .process = &server->context,
                                                                          .store = &server->store,
                                                                          .accounts = { account_find, accounts_refresh, server, NULL },
                                                                          .cipher = server_version_cipher(server),
                                                                          .current_mirror_count = current_mirror_count,
                                                                          .dead_bytes = dead_bytes });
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
    if (look->jobs->planner != NULL && !look->jobs->stopping) {
        job_planner_kick(look->jobs->planner);
    }
    job_begun(look->jobs);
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

/* ---- what is said of them ---- */

uint64_t server_jobs_day_waits_ms(struct server_jobs *jobs)
{
    return jobs != NULL && jobs->planner != NULL ? job_planner_day_waits_ms(jobs->planner) : 0;
}

bool server_jobs_restores_lack_space(struct server_jobs *jobs)
{
    return jobs != NULL && jobs->restorer != NULL && atomic_load(&restore_worker_counters(jobs->restorer)->lacks_space);
}

static void restorer_write(const struct restore_counters *counters, struct enc *text)
{
    metric_text_family(text, "cairn_restores_completed_total", "counter", "Archived versions that this process has restored.");
    enc_format(text, "cairn_restores_completed_total %llu\n", (unsigned long long)atomic_load(&counters->completed));
    metric_text_family(text, "cairn_restores_failures_total", "counter", "Failed attempts to restore an archived version.");
    enc_format(text, "cairn_restores_failures_total %llu\n", (unsigned long long)atomic_load(&counters->failures));
    metric_text_family(text, "cairn_restores_waiting_for_space", "gauge", "1 if the restore of an archived version waits for free space.");
    enc_format(text, "cairn_restores_waiting_for_space %d\n", atomic_load(&counters->lacks_space) ? 1 : 0);
}

static void kinds_write(struct enc *text, const char *name, const char *help, const _Atomic uint64_t values[JOB_KIND_END])
{
    metric_text_family(text, name, "counter", help);
    for (unsigned kind = JOB_LIFECYCLE; kind < JOB_KIND_END; kind++) {
        if (atomic_load(&values[kind]) > 0) {
            enc_format(text, "%s{kind=\"%s\"} %llu\n", name, job_kind_name(kind), (unsigned long long)atomic_load(&values[kind]));
        }
    }
}

static void worker_write(const struct job_metrics *metrics, struct enc *text)
{
    metric_text_family(text, "cairn_job_ranges", "gauge", "Job ranges that this process is working on.");
    enc_format(text, "cairn_job_ranges %u\n", atomic_load(&metrics->runs));
    metric_text_family(text, "cairn_job_checks_total", "counter", "Times that this process has checked the list of jobs for work.");
    enc_format(text, "cairn_job_checks_total %llu\n", (unsigned long long)atomic_load(&metrics->checks));
    kinds_write(text, "cairn_job_rows_seen_total", "Versions and uploads examined by jobs.", metrics->seen);
    kinds_write(text, "cairn_job_bytes_total", "Total size of the versions processed by jobs.", metrics->bytes);
    metric_text_family(text, "cairn_job_rows_total", "counter", "Versions processed by jobs, by result.");
    for (unsigned kind = JOB_LIFECYCLE; kind < JOB_KIND_END; kind++) {
        for (unsigned result = 0; result < ROW_RESULT_COUNT; result++) {
            uint64_t count = atomic_load(&metrics->results[kind][result]);
            if (count > 0) {
                enc_format(text, "cairn_job_rows_total{kind=\"%s\",result=\"%s\"} %llu\n", job_kind_name(kind), job_result_word(result),
                           (unsigned long long)count);
            }
        }
    }
}

void server_jobs_metrics_write(struct server_jobs *jobs, struct enc *text)
{
    const struct job_metrics *metrics = jobs != NULL && jobs->worker != NULL ? job_worker_metrics(jobs->worker) : NULL;
    metric_text_family(text, "cairn_lifecycle_removed_total", "counter",
                       "Versions and unfinished uploads that this process removed by a lifecycle rule.");
    enc_format(text, "cairn_lifecycle_removed_total %llu\n", metrics != NULL ? (unsigned long long)atomic_load(&metrics->lifecycle_removed) : 0);
    if (jobs != NULL && jobs->planner != NULL) {
        metric_text_family(text, "cairn_lifecycle_day_waits_seconds", "gauge",
                           "Size of the clock jump that has paused lifecycle rules, or 0.");
        enc_format(text, "cairn_lifecycle_day_waits_seconds %llu\n", (unsigned long long)server_jobs_day_waits_ms(jobs) / 1000);
        metric_text_family(text, "cairn_job_planner_rounds_total", "counter",
                           "Times that this process has checked which scheduled jobs are due.");
        enc_format(text, "cairn_job_planner_rounds_total %llu\n", (unsigned long long)job_planner_rounds(jobs->planner));
        restorer_write(restore_worker_counters(jobs->restorer), text);
    }
    if (jobs != NULL) {
        remote_tiers_metrics_write(jobs->server->store.tiers, text);
    }
    if (metrics != NULL) {
        worker_write(metrics, text);
        copier_metrics_write(jobs->server->context.copier, text);
        remote_pool_metrics_write(jobs->server->context.sources, text);
    }
}

/* ---- stop ---- */

static void on_stopped(void *data)
{
    struct server_jobs *jobs = data;
    if (--jobs->running == 0) {
        waiter_wake(&jobs->stopped, ERRC_OK);
    }
}

static void stop_there(void *data)
{
    struct server_jobs *jobs = data;
    jobs->stopping = true;
    jobs->running = (jobs->planner != NULL ? 1u : 0) + (jobs->worker != NULL ? 1u : 0);
    if (jobs->planner != NULL) {
        jobs->running++;
        restore_worker_stop(jobs->restorer, on_stopped, jobs);
        job_planner_stop(jobs->planner, on_stopped, jobs);
    }
    if (jobs->worker != NULL) {
        job_worker_stop(jobs->worker, on_stopped, jobs);
    }
}

static void retire_there(void *data)
{
    job_worker_retire(data);
}

void server_jobs_retire(struct server_jobs *jobs)
{
    if (jobs != NULL && jobs->worker != NULL) {
        wait_run(jobs->server->completions, retire_there, jobs->worker);
    }
}

void server_jobs_hurry(struct server_jobs *jobs)
{
    if (jobs != NULL) {
        remote_pool_stop(jobs->server->context.sources);
    }
}

void server_jobs_stop(struct server_jobs *jobs)
{
    if (jobs != NULL) {
        waiter_init(&jobs->stopped);
        wait_run(jobs->server->completions, stop_there, jobs);
        (void)waiter_wait(&jobs->stopped); /* always OK */
        if (jobs->lookups != NULL) {
            executor_destroy(jobs->lookups);
        }
        copier_destroy(jobs->server->context.copier);
        block_cipher_destroy(jobs->cipher);
        mem_free(jobs);
    }
}
