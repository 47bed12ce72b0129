#include "server/admin/speedtest/speedtest_desk.h"

#include "common/io/log.h"
#include "features/service/cluster_duty.h"
#include "features/service/json_set.h"
#include "server/admin/speedtest/speedtest_crew.h"
#include "server/admin/speedtest/speedtest_scratch.h"
#include "server/server.h"

#define ABANDONED_NS UINT64_C(20000000000)
#define LOOK_MS      5000
#define NO_TERM      UINT64_MAX

static struct {
    struct server *server; /* NULL: closed */
    struct cluster_duty duty;
    struct executor *thread; /* NULL: neither a test nor a cleanup is under way */
    struct task task;
    struct speedtest_run run;
    atomic_bool has_ended, is_stopped;
    _Atomic uint64_t asked_ns;
    uint64_t clean_term; /* in which this voter led and knew that no test bucket exists */
    pthread_mutex_t lock;
    json_t *shown; /* under the lock; NULL: there has been no test */
} desk = { .lock = PTHREAD_MUTEX_INITIALIZER };

/* ---- on the desk's own thread ---- */

static bool run_continues(void *data)
{
    struct server *server = data;
    const uint64_t asked_ns = atomic_load(&desk.asked_ns);
    if (!atomic_load(&server->context.ready) || !voter_leads(server->voter) || env_now_ns(server->env) - asked_ns > ABANDONED_NS) {
        atomic_store(&desk.is_stopped, true);
    }
    return !atomic_load(&desk.is_stopped);
}

static void report_show(void *data)
{
    (void)data;
    (void)pthread_mutex_lock(&desk.lock);
    json_decref(desk.shown);
    desk.shown = json_deep_copy(desk.run.report);
    (void)pthread_mutex_unlock(&desk.lock);
}

/* A voter that no longer leads leaves this to the next leader, whose own test may have the bucket by now. */
static bool bucket_remove(struct server *server)
{
    struct error e = ERROR_INIT;
    return atomic_load(&server->context.ready) && voter_leads(server->voter) && speedtest_scratch_remove(&server->context, &e) == ERRC_OK;
}

static const char *state_name(enum errc rc)
{
    if (rc == ERRC_OK) {
        return "done";
    }
    return rc == ERRC_CANCELED ? "stopped" : "failed";
}

static void test_run(struct task *task)
{
    (void)task;
    json_t *report = desk.run.report;
    struct error e = ERROR_INIT;
    const enum errc rc = speedtest_run(&desk.run, &e);
    (void)json_object_set_new(report, "is_cleaned_up", json_boolean(bucket_remove(desk.run.server)));
    (void)json_object_set_new(report, "state", json_string(state_name(rc)));
    if (rc != ERRC_OK) {
        (void)json_object_set_new(report, "error", json_safe_text(slice_str(e.text)));
    }
    LOG_INFO(log_event("speedtest_ended"), log_text("state", state_name(rc)));
    atomic_store(&desk.has_ended, true); /* first, so that whoever sees the end can start another test */
    report_show(NULL);
    json_decref(report);
}

/* The gateways may still be writing for an earlier leader. */
static void cleanup_run(struct task *task)
{
    (void)task;
    struct speedtest_crew crew = { .server = desk.server };
    struct error e = ERROR_INIT;
    if (speedtest_crew_gather(&crew, &e) == ERRC_OK) {
        speedtest_crew_dismiss(&crew);
    }
    speedtest_crew_free(&crew);
    (void)bucket_remove(desk.server); /* the next look shows whether it worked */
    atomic_store(&desk.has_ended, true);
}

/* ---- on admin_jobs ---- */

static void thread_start(void (*run)(struct task *task))
{
    atomic_store(&desk.has_ended, false);
    desk.task.run = run;
    desk.thread = desk.server->env->vt->executor_create(desk.server->env, "speedtest", 1);
    executor_post(desk.thread, &desk.task);
}

static void thread_join(void)
{
    if (desk.thread != NULL) {
        executor_destroy(desk.thread);
        desk.thread = NULL;
    }
}

static bool is_busy(void)
{
    if (atomic_load(&desk.has_ended)) {
        thread_join();
    }
    return desk.thread != NULL;
}

static void leftover_look(struct server *server)
{
    struct voter_status voter;
    struct error e = ERROR_INIT;
    uint64_t bucket_id = 0;
    voter_status(server->voter, &voter);
    if (voter.term == desk.clean_term || speedtest_scratch_find(&server->context, &bucket_id, &e) != ERRC_OK) {
        return;
    }
    if (bucket_id == 0) {
        desk.clean_term = voter.term;
    } else {
        thread_start(cleanup_run);
    }
}

static void duty_run(struct cluster_duty *duty)
{
    if (!is_busy() && atomic_load(&desk.server->context.ready) && voter_leads(desk.server->voter)) {
        leftover_look(desk.server);
    }
    cluster_duty_repeat(duty, LOOK_MS);
}

enum errc speedtest_desk_start(const struct speedtest_plan *plan, json_t *report, struct error *e)
{
    struct server *server = desk.server;
    if (server == NULL || is_busy()) {
        json_decref(report);
        return server == NULL ? error_set(e, ERRC_UNAVAILABLE, "the server is starting or stopping")
                              : error_set(e, ERRC_CONFLICT, "another speed test is running or cleaning up: try again when it has ended");
    }
    desk.run = (struct speedtest_run){ server, *plan, report, run_continues, report_show, server };
    desk.clean_term = NO_TERM;
    atomic_store(&desk.is_stopped, false);
    atomic_store(&desk.asked_ns, env_now_ns(server->env));
    report_show(NULL);
    thread_start(test_run);
    return ERRC_OK;
}

json_t *speedtest_desk_report(void)
{
    atomic_store(&desk.asked_ns, desk.server != NULL ? env_now_ns(desk.server->env) : 0);
    (void)pthread_mutex_lock(&desk.lock);
    json_t *report = desk.shown != NULL ? json_deep_copy(desk.shown) : json_pack("{s:s}", "state", "idle");
    (void)pthread_mutex_unlock(&desk.lock);
    return report;
}

void speedtest_desk_stop(const char *id)
{
    json_auto_t *report = speedtest_desk_report();
    const char *running = survey_text(report, "id");
    if (id == NULL || (running != NULL && strcmp(id, running) == 0)) {
        atomic_store(&desk.is_stopped, true);
    }
}

static void open_there(void *server)
{
    desk.server = server;
    desk.clean_term = NO_TERM;
    cluster_duty_init(&desk.duty, desk.server->admin_jobs, duty_run);
}

static void close_there(void *data)
{
    (void)data;
    thread_join();
    json_decref(desk.shown);
    desk.shown = NULL;
    desk.server = NULL;
}

/* ---- on the main thread ---- */

void speedtest_desk_open(struct server *server)
{
    wait_run(server->admin_jobs, open_there, server);
    cluster_duty_begin(&desk.duty);
}

void speedtest_desk_close(void)
{
    if (desk.server != NULL) {
        cluster_duty_stop(&desk.duty);
        wait_run(desk.server->admin_jobs, close_there, NULL);
    }
}
