#include "common/io/thread_supply.h"

#include "common/base/mem.h"
#include "common/io/executor_threads_parts.h"
#include "common/io/thread_priority.h"

#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define STANDBY_THREADS  4 /* a task may wait for another executor that has no thread either */
#define RETRY_MS         100
#define POOL_DIVISOR     4 /* one pool gets at most this part of the limit */
#define HEADROOM_DIVISOR 8 /* pools leave this part to new executors and to libraries */
#define NEVER            UINT64_MAX

struct standby {
    bool is_started;
    struct executor_threads *borrower;
};

static struct {
    pthread_mutex_t lock;
    pthread_cond_t lent;
    struct list executors;
    bool is_started;
    struct standby standbys[STANDBY_THREADS];
    _Atomic uint64_t tasks_max;
    uint64_t period_ms;
    atomic_uint short_count;
} supply = { .lock = PTHREAD_MUTEX_INITIALIZER,
             .lent = PTHREAD_COND_INITIALIZER,
             .executors = { &supply.executors, &supply.executors },
             .period_ms = THREAD_SUPPLY_PERIOD_MS };

/* Has a lock of its own, because the supply's is held while threads start. */
static struct {
    pthread_once_t once;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    bool is_pending;
} wakeup = { .once = PTHREAD_ONCE_INIT, .lock = PTHREAD_MUTEX_INITIALIZER };

static uint64_t monotonic_ms(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static void wakeup_init(void)
{
    pthread_condattr_t attributes;
    (void)pthread_condattr_init(&attributes);
    (void)pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    (void)pthread_cond_init(&wakeup.changed, &attributes);
    (void)pthread_condattr_destroy(&attributes);
}

void thread_supply_wake(void)
{
    (void)pthread_mutex_lock(&wakeup.lock);
    wakeup.is_pending = true;
    (void)pthread_mutex_unlock(&wakeup.lock);
    (void)pthread_cond_signal(&wakeup.changed);
}

static void wakeup_await(uint64_t until_ms)
{
    const struct timespec until = { .tv_sec = (time_t)(until_ms / 1000), .tv_nsec = (long)(until_ms % 1000) * 1000000 };
    (void)pthread_mutex_lock(&wakeup.lock);
    while (!wakeup.is_pending && monotonic_ms() < until_ms) {
        if (until_ms == NEVER) {
            (void)pthread_cond_wait(&wakeup.changed, &wakeup.lock);
        } else {
            (void)pthread_cond_timedwait(&wakeup.changed, &wakeup.lock, &until);
        }
    }
    wakeup.is_pending = false;
    (void)pthread_mutex_unlock(&wakeup.lock);
}

static bool thread_start(void *(*run)(void *data), void *data, pthread_t *ret_thread)
{
    sigset_t all, before;
    (void)sigfillset(&all); /* signals belong to the main thread */
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    const bool is_started = pthread_create(ret_thread, NULL, run, data) == 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return is_started;
}

unsigned thread_supply_pool_max(void)
{
    const uint64_t tasks_max = atomic_load(&supply.tasks_max);
    return tasks_max == 0 ? UINT_MAX : (unsigned)MIN(tasks_max / POOL_DIVISOR, UINT_MAX);
}

unsigned thread_supply_process_threads(void)
{
    struct stat folder; /* it has a link for each thread, and this needs no descriptor */
    return stat("/proc/self/task", &folder) == 0 && folder.st_nlink > 2 ? (unsigned)folder.st_nlink - 2 : 0;
}

unsigned thread_supply_short_count(void)
{
    return atomic_load(&supply.short_count);
}

/* ---- one executor, under the supply's lock and its own ---- */

static bool executor_wants_thread(const struct executor_threads *executor)
{
    if (executor->stopping && executor->head == NULL) {
        return false;
    }
    return executor->thread_count == 0 || executor->thread_count < executor->peak_count;
}

static bool limit_allows_thread(const struct executor_threads *executor)
{
    if (executor->thread_count == 0 || supply.tasks_max == 0) {
        return true;
    }
    return executor->thread_count < thread_supply_pool_max() &&
           thread_supply_process_threads() < supply.tasks_max - supply.tasks_max / HEADROOM_DIVISOR;
}

/* Releases the executor's lock meanwhile, so that posts do not wait. */
static bool executor_thread_start(struct executor_threads *executor)
{
    pthread_t thread;
    executor->thread_count++;
    (void)pthread_mutex_unlock(&executor->lock);
    const bool is_started = thread_start(executor_threads_main, executor, &thread);
    (void)pthread_mutex_lock(&executor->lock);
    if (!is_started) {
        executor->thread_count--;
        (void)pthread_cond_signal(&executor->thread_left);
    }
    return is_started;
}

static void standby_lend(struct executor_threads *executor)
{
    const struct timer *timer = timer_heap_first(&executor->timers);
    const bool is_timer_due = timer != NULL && !executor->stopping && timer->deadline_ns <= env_now_ns(executor->executor.env);
    if (executor->head == NULL && !is_timer_due) {
        return;
    }
    for (struct standby *standby = supply.standbys; standby < supply.standbys + STANDBY_THREADS; standby++) {
        if (standby->is_started && standby->borrower == NULL) {
            standby->borrower = executor;
            executor->thread_count++;
            (void)pthread_cond_broadcast(&supply.lent);
            return;
        }
    }
}

/* False: it has fewer threads than it wants. */
static bool executor_supply(struct executor_threads *executor)
{
    while (executor_wants_thread(executor)) {
        if (limit_allows_thread(executor) && executor_thread_start(executor)) {
            continue;
        }
        if (executor->thread_count == 0) {
            standby_lend(executor);
        }
        return false;
    }
    return true;
}

static void executor_period_end(struct executor_threads *executor)
{
    executor->kept_count = executor->peak_count > 1 ? executor->peak_count : 1;
    executor->peak_count = executor->task_count < executor->threads_max ? executor->task_count : executor->threads_max;
    if (executor->thread_count > executor->kept_count) {
        (void)pthread_cond_broadcast(&executor->wake);
    }
}

/* ---- the supply's own threads ---- */

/* Returns whether a pool has threads to give back later. */
static bool executors_supply(bool ends_period)
{
    unsigned short_count = 0;
    bool has_extra_threads = false;
    for (struct list *node = supply.executors.next; node != &supply.executors; node = node->next) {
        struct executor_threads *executor = container_of(node, struct executor_threads, link);
        (void)pthread_mutex_lock(&executor->lock);
        if (ends_period) {
            executor_period_end(executor);
        }
        short_count += executor_supply(executor) ? 0 : 1;
        has_extra_threads |= executor->peak_count > 1 || executor->kept_count > 1;
        (void)pthread_mutex_unlock(&executor->lock);
    }
    atomic_store(&supply.short_count, short_count);
    return has_extra_threads;
}

static void *supply_main(void *data)
{
    (void)pthread_setname_np(pthread_self(), "thread-supply");
    for (uint64_t period_end_ms = NEVER;;) {
        const uint64_t now_ms = monotonic_ms();
        const bool ends_period = now_ms >= period_end_ms;
        (void)pthread_mutex_lock(&supply.lock);
        if (!executors_supply(ends_period)) {
            period_end_ms = NEVER;
        } else if (ends_period || period_end_ms == NEVER) {
            period_end_ms = now_ms + supply.period_ms;
        }
        (void)pthread_mutex_unlock(&supply.lock);
        wakeup_await(thread_supply_short_count() > 0 ? now_ms + RETRY_MS : period_end_ms);
    }
    return data;
}

static void *standby_main(void *data)
{
    struct standby *standby = data;
    (void)pthread_setname_np(pthread_self(), "standby");
    thread_priority_keep();
    (void)pthread_mutex_lock(&supply.lock);
    for (;;) {
        while (standby->borrower == NULL) {
            (void)pthread_cond_wait(&supply.lent, &supply.lock);
        }
        (void)pthread_mutex_unlock(&supply.lock);
        executor_threads_visit(standby->borrower);
        (void)pthread_mutex_lock(&supply.lock);
        standby->borrower = NULL;
        thread_supply_wake();
    }
    return NULL;
}

/* They last as long as the process. The lock is held. */
static bool own_threads_start(void)
{
    pthread_t thread;
    (void)pthread_once(&wakeup.once, wakeup_init);
    if (!supply.is_started && !thread_start(supply_main, NULL, &thread)) {
        return false;
    }
    supply.is_started = true;
    for (struct standby *standby = supply.standbys; standby < supply.standbys + STANDBY_THREADS; standby++) {
        if (!standby->is_started && !thread_start(standby_main, standby, &thread)) {
            return false;
        }
        standby->is_started = true;
    }
    return true;
}

static enum errc shortage_report(struct error *e)
{
    return error_set(e, ERRC_LIMIT, "cannot start another thread beside %u: " THREAD_SUPPLY_ADVICE, thread_supply_process_threads());
}

enum errc thread_supply_start(uint64_t tasks_max, uint64_t period_ms, struct error *e)
{
    (void)pthread_mutex_lock(&supply.lock);
    supply.tasks_max = tasks_max;
    supply.period_ms = period_ms;
    const bool is_started = own_threads_start();
    (void)pthread_mutex_unlock(&supply.lock);
    return is_started ? ERRC_OK : shortage_report(e);
}

void thread_supply_add(struct executor_threads *executor)
{
    (void)pthread_mutex_lock(&supply.lock);
    (void)own_threads_start();                        /* without them, executor_destroy() still runs the tasks */
    list_prepend(&supply.executors, &executor->link); /* if it gets no thread now, it comes before the older pools */
    (void)pthread_mutex_lock(&executor->lock);
    if (!executor_supply(executor)) {
        thread_supply_wake();
    }
    (void)pthread_mutex_unlock(&executor->lock);
    (void)pthread_mutex_unlock(&supply.lock);
}

void thread_supply_remove(struct executor_threads *executor)
{
    (void)pthread_mutex_lock(&supply.lock);
    list_remove(&executor->link);
    (void)pthread_mutex_unlock(&supply.lock);
}

/* ---- threads of libraries ---- */

struct probe {
    pthread_t thread;
    pthread_mutex_t *gate;
    long task_id;
};

static void *probe_main(void *data)
{
    struct probe *probe = data;
    probe->task_id = syscall(SYS_gettid);
    (void)pthread_mutex_lock(probe->gate);
    (void)pthread_mutex_unlock(probe->gate);
    return NULL;
}

/* The limit may be shared with other processes, so only trying tells. */
static bool threads_probe(unsigned count)
{
    pthread_mutex_t gate = PTHREAD_MUTEX_INITIALIZER;
    struct probe *probes = mem_zalloc(count * sizeof(*probes));
    unsigned started_count = 0;
    (void)pthread_mutex_lock(&gate);
    for (struct probe *probe = probes; started_count < count; probe++, started_count++) {
        probe->gate = &gate;
        if (!thread_start(probe_main, probe, &probe->thread)) {
            break;
        }
    }
    (void)pthread_mutex_unlock(&gate);
    for (unsigned i = 0; i < started_count; i++) {
        (void)pthread_join(probes[i].thread, NULL);
        while (syscall(SYS_tgkill, getpid(), probes[i].task_id, 0) == 0) { /* the kernel counts it a little longer */
            (void)sched_yield();
        }
    }
    (void)pthread_mutex_destroy(&gate);
    mem_free(probes);
    return started_count == count;
}

enum errc thread_supply_admit(unsigned count, void (*start)(void *data), void *data, struct error *e)
{
    (void)pthread_mutex_lock(&supply.lock);
    const bool has_room = threads_probe(count);
    if (has_room && start != NULL) {
        start(data);
    }
    (void)pthread_mutex_unlock(&supply.lock);
    return has_room ? ERRC_OK : shortage_report(e);
}
