#include "features/backup/remote_keeper.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/backup/remote_run.h"
#include "features/service/cluster_duty.h"
#include "metadata/voter/voter.h"

#include <sys/param.h>

#define LOOK_MS       2000
#define RETRY_FIRST_S 15
#define NS_PER_S      UINT64_C(1000000000)
/* An early backup waits for the packer, which needs the room that a checkpoint would take. This also spaces repeated requests. */
#define EARLY_DELAY_S 60

struct remote_keeper {
    struct service_context *process;
    struct voter *voter;
    struct cluster_duty duty;
    atomic_bool stops;
    uint64_t early_ns; /* when the requested early backup is due; 0: no request is known */
    uint64_t retry_s, retry_ns;
    pthread_mutex_t lock;
    struct remote_backup_status status; /* under the lock */
};

static uint64_t term_of(struct voter *voter)
{
    struct voter_status *status = mem_alloc(sizeof(*status));
    voter_status(voter, status);
    const uint64_t term = status->term;
    mem_free(status);
    return term;
}

/* A trial restore must neither add to the original's backups nor delete them. */
bool remote_schedule_is_paused(const struct remote_schedule *schedule, struct voter *voter)
{
    return schedule->remote[0] != '\0' && !terms_share_history(schedule->term, term_of(voter));
}

struct remote_backup_status remote_keeper_status(struct remote_keeper *keeper)
{
    struct remote_backup_status status = { .obstacle = ERROR_INIT };
    if (keeper != NULL) {
        (void)pthread_mutex_lock(&keeper->lock);
        status = keeper->status;
        (void)pthread_mutex_unlock(&keeper->lock);
    }
    return status;
}

static void status_set(struct remote_keeper *keeper, const struct remote_backup_status *status)
{
    if (status->schedule.was_ever_set) {
        atomic_store(&keeper->process->has_remote_backup, true);
    }
    (void)pthread_mutex_lock(&keeper->lock);
    keeper->status = *status;
    (void)pthread_mutex_unlock(&keeper->lock);
}

enum errc remote_keeper_schedule(struct remote_keeper *keeper, struct remote_schedule schedule, struct error *e)
{
    schedule.set_ms = env_wall_ms(keeper->process->env);
    schedule.term = term_of(keeper->voter);
    return remote_schedule_put(keeper->process, &schedule, e);
}

static void request_follow(struct remote_keeper *keeper, const struct remote_schedule *schedule)
{
    if (schedule->asked_ms == schedule->served_ms) {
        keeper->early_ns = 0;
    } else if (keeper->early_ns == 0) {
        keeper->early_ns = env_now_ns(keeper->process->env) + EARLY_DELAY_S * NS_PER_S;
    }
}

static bool is_due(const struct remote_keeper *keeper, const struct remote_schedule *schedule)
{
    const uint64_t now_ms = env_wall_ms(keeper->process->env), now_ns = env_now_ns(keeper->process->env);
    const bool is_early = keeper->early_ns != 0 && now_ns >= keeper->early_ns;
    return now_ns >= keeper->retry_ns &&
           (is_early || now_ms < schedule->moment_ms || now_ms >= schedule->moment_ms + schedule->every_s * 1000);
}

static void backup_make(struct remote_keeper *keeper, struct remote_backup_status *status)
{
    error_clear(&status->obstacle);
    const enum errc rc = remote_run(keeper->process, keeper->voter, &status->schedule, &keeper->stops, &status->obstacle);
    keeper->retry_s = rc == ERRC_OK ? 0 : MIN(MAX(2 * keeper->retry_s, RETRY_FIRST_S), status->schedule.every_s);
    keeper->retry_ns = env_now_ns(keeper->process->env) + keeper->retry_s * NS_PER_S;
    if (rc != ERRC_OK && rc != ERRC_CANCELED) {
        LOG_WARN(log_event("remote_backup_failed"), log_text("remote", status->schedule.remote), log_error_of(&status->obstacle));
    }
}

static void schedule_follow(struct remote_keeper *keeper)
{
    struct remote_backup_status status = remote_keeper_status(keeper);
    struct error e = ERROR_INIT;
    const uint64_t known_ms = status.schedule.set_ms;
    if (remote_schedule_get(keeper->process, &status.schedule, &e) != ERRC_OK) {
        return;
    }
    if (status.schedule.set_ms != known_ms) {
        error_clear(&status.obstacle);
        keeper->retry_s = keeper->retry_ns = 0;
    }
    const bool is_on = status.schedule.remote[0] != '\0';
    request_follow(keeper, &status.schedule);
    if (remote_schedule_is_paused(&status.schedule, keeper->voter)) {
        error_clear(&status.obstacle);
        (void)error_set(&status.obstacle, ERRC_CONFLICT,
                        "it is paused because the store was restored. Unless this is a trial, run 'cairn recovery finish'");
    } else if (is_on && is_due(keeper, &status.schedule)) {
        status_set(keeper, &status);
        backup_make(keeper, &status);
        request_follow(keeper, &status.schedule); /* a request that came meanwhile gets its own delay */
    }
    status_set(keeper, &status);
}

static void work(struct cluster_duty *duty)
{
    struct remote_keeper *keeper = container_of(duty, struct remote_keeper, duty);
    if (atomic_load(&keeper->process->ready) && voter_leads(keeper->voter)) {
        schedule_follow(keeper);
    } else {
        keeper->early_ns = 0;
        status_set(keeper, &(struct remote_backup_status){ .obstacle = ERROR_INIT });
    }
    cluster_duty_repeat(duty, LOOK_MS);
}

struct remote_keeper *remote_keeper_start(struct service_context *process, struct voter *voter)
{
    struct remote_keeper *keeper = mem_alloc(sizeof(*keeper));
    *keeper = (struct remote_keeper){ .process = process, .voter = voter, .lock = PTHREAD_MUTEX_INITIALIZER };
    cluster_duty_init(&keeper->duty, process->env->vt->executor_create(process->env, "remote-backup", 1), work);
    cluster_duty_begin(&keeper->duty);
    return keeper;
}

void remote_keeper_stop(struct remote_keeper *keeper)
{
    if (keeper == NULL) {
        return;
    }
    atomic_store(&keeper->stops, true);
    cluster_duty_stop(&keeper->duty);
    executor_destroy(keeper->duty.executor);
    (void)pthread_mutex_destroy(&keeper->lock);
    mem_free(keeper);
}
