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
#define EARLY_DELAY_MS 60000

struct remote_keeper {
    struct service_context *process;
    struct voter *voter;
    struct cluster_duty duty;
    atomic_bool stops;
    _Atomic uint64_t requested_index; /* an early backup must contain this entry of the log */
    _Atomic uint64_t promised_index;  /* the request up to here is stored, or has been served */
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

bool remote_keeper_request_backup(struct remote_keeper *keeper, uint64_t index)
{
    if (keeper == NULL || index <= atomic_load(&keeper->promised_index)) {
        return true;
    }
    atomic_store(&keeper->requested_index, MAX(index, atomic_load(&keeper->requested_index)));
    return false;
}

/* Another leader may have to make the backup. This runs only between backups, so the one that clears asked_ms has begun after it. */
static void request_store(struct remote_keeper *keeper, struct remote_schedule *schedule, uint64_t index)
{
    if (index == atomic_load(&keeper->promised_index)) {
        return;
    }
    if (schedule->remote[0] != '\0' && schedule->asked_ms == 0) {
        struct error e = ERROR_INIT;
        schedule->asked_ms = env_wall_ms(keeper->process->env);
        if (remote_schedule_put_progress(keeper->process, schedule, &e) != ERRC_OK) {
            return;
        }
    }
    atomic_store(&keeper->promised_index, index);
}

/* A clock that was set back ends the wait. */
static bool has_passed(uint64_t since_ms, uint64_t wait_ms, uint64_t now_ms)
{
    return now_ms < since_ms || now_ms >= since_ms + wait_ms;
}

static bool is_due(const struct remote_keeper *keeper, const struct remote_schedule *schedule)
{
    const uint64_t now_ms = env_wall_ms(keeper->process->env);
    const bool is_early = schedule->asked_ms != 0 && has_passed(schedule->asked_ms, EARLY_DELAY_MS, now_ms);
    return env_now_ns(keeper->process->env) >= keeper->retry_ns &&
           (is_early || has_passed(schedule->moment_ms, schedule->every_s * 1000, now_ms));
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
    const uint64_t requested_index = atomic_load(&keeper->requested_index); /* first, so that the schedule is at least as new */
    if (remote_schedule_get(keeper->process, &status.schedule, &e) != ERRC_OK) {
        return;
    }
    if (status.schedule.set_ms != known_ms) {
        error_clear(&status.obstacle);
        keeper->retry_s = keeper->retry_ns = 0;
    }
    const bool is_on = status.schedule.remote[0] != '\0';
    request_store(keeper, &status.schedule, requested_index);
    if (remote_schedule_is_paused(&status.schedule, keeper->voter)) {
        error_clear(&status.obstacle);
        (void)error_set(&status.obstacle, ERRC_CONFLICT,
                        "it is paused because the store was restored. Unless this is a trial, run 'cairn recovery finish'");
    } else if (is_on && is_due(keeper, &status.schedule)) {
        status_set(keeper, &status);
        backup_make(keeper, &status);
    }
    status_set(keeper, &status);
}

static void work(struct cluster_duty *duty)
{
    struct remote_keeper *keeper = container_of(duty, struct remote_keeper, duty);
    if (atomic_load(&keeper->process->ready) && voter_leads(keeper->voter)) {
        schedule_follow(keeper);
    } else {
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
