#include "features/jobs/job_worker.h"

#include "common/base/mem.h"
#include "common/base/poll_delay.h"
#include "common/io/log.h"
#include "features/jobs/job_run.h"

#define LOOK_MS 1000
#define PAGE_ROWS 256
#define WATCHES_MAX 512

/* Ranges that move data between classes may wait for a remote. They have their own places, so that they hold up no other job. */
enum pool_kind { POOL_ORDINARY, POOL_MOVES, POOL_COUNT };

struct pool {
    struct run *runs[RUNS_MAX];
    uint64_t after; /* the look goes on behind this job: each has its turn */
};

struct job_worker {
    struct job_shop shop;
    struct timer timer;
    struct meta_call call;
    bool looks, kicked;
    void (*stop_done)(void *data);
    void *stop_data;
    struct pool pools[POOL_COUNT];
    enum pool_kind filling;                /* what the look is for */
    bool has_seen_moves;                   /* that could be taken */
    bool from_first;                       /* it has come by the first job */
    struct row_watch watches[WATCHES_MAX]; /* by a hash of the id; one that is pushed out only waits longer */
    struct job_rows job;
    uint64_t unreadable;             /* the last job that was said to be */
};

static void look(struct job_worker *worker);

static struct run **run_place(struct pool *pool, const struct run *run)
{
    for (unsigned i = 0; i < RUNS_MAX; i++) {
        if (pool->runs[i] == run) {
            return &pool->runs[i];
        }
    }
    return NULL;
}

static bool has_room(struct pool *pool)
{
    return run_place(pool, NULL) != NULL;
}

static bool works_on(const struct pool *pool, uint64_t job)
{
    bool works = false;
    for (unsigned i = 0; i < RUNS_MAX; i++) {
        works = works || (pool->runs[i] != NULL && pool->runs[i]->job.number == job);
    }
    return works;
}

static void pool_yield(struct pool *pool)
{
    for (unsigned i = 0; i < RUNS_MAX; i++) {
        if (pool->runs[i] != NULL) {
            run_yield(pool->runs[i]);
        }
    }
}

static void stop_if_idle(struct job_worker *worker)
{
    if (worker->stop_done != NULL && !worker->looks && atomic_load(&worker->shop.metrics.runs) == 0) {
        void (*done)(void *data) = worker->stop_done;
        void *data = worker->stop_data;
        timer_stop(worker->shop.caller.executor, &worker->timer);
        meta_call_end(&worker->call);
        mem_free(worker);
        done(data);
    }
}

static void run_over(struct run *run, void *data)
{
    struct job_worker *worker = data;
    for (unsigned i = 0; i < POOL_COUNT; i++) {
        struct run **place = run_place(&worker->pools[i], run);
        if (place != NULL) {
            *place = NULL;
        }
    }
    if (worker->shop.is_stopping) {
        stop_if_idle(worker);
    } else if (!run->lost) {
        job_worker_kick(worker);
    }
}

/* ---- what can be taken ---- */

static bool is_free(struct job_worker *worker, const struct meta_job *row, const struct job_lease *lease)
{
    uint64_t now_ns = env_now_ns(worker->shop.caller.env);
    struct row_watch *watch = &worker->watches[(job_of_range(row->id) * (JOB_RANGES_MAX + 1) + job_range_index(row->id)) % WATCHES_MAX];
    return lease->holder.len == 0 || row_watch_expired(watch, row, lease->beat, now_ns);
}

/* A range; or 0, the closing, when none is left to do and their workers have said what they did. */
static bool row_find(struct job_worker *worker, const struct job_rows *job, unsigned *ret_index)
{
    bool runs = job->head.state == JOB_RUNNING, closes = runs || job->head.state >= JOB_DONE;
    *ret_index = 0;
    for (unsigned i = 0; i < job->range_count; i++) {
        bool is_open = !job->ranges[i].done, can_be_had = is_open && is_free(worker, &job->rows[i + 1], &job->ranges[i].lease);
        const enum pool_kind kind = job_range_moves_data(&job->head, &job->ranges[i]) ? POOL_MOVES : POOL_ORDINARY;
        worker->has_seen_moves = worker->has_seen_moves || (runs && can_be_had && kind == POOL_MOVES);
        *ret_index = *ret_index == 0 && runs && can_be_had && kind == worker->filling ? i + 1 : *ret_index;
        closes = closes && (!is_open || (!runs && can_be_had));
    }
    return *ret_index > 0 || (closes && worker->filling == POOL_ORDINARY && is_free(worker, &job->rows[0], &job->head.lease));
}

static void job_consider(struct job_worker *worker, const struct job_rows *job)
{
    struct pool *pool = &worker->pools[worker->filling];
    unsigned index = 0;
    if (job->status != ERRC_OK && job->number > worker->unreadable) {
        LOG_WARN(log_event("job_unreadable"), log_u64("job", job->number), log_text("status", errc_text(job->status)));
        worker->unreadable = job->number;
    } else if (job->status == ERRC_OK && !works_on(pool, job->number) && row_find(worker, job, &index)) {
        *run_place(pool, NULL) = run_begin(&worker->shop, job, index, run_over, worker);
    }
}

/* ---- looking ---- */

static void pool_fill(struct job_worker *worker, enum pool_kind kind)
{
    worker->filling = kind;
    worker->from_first = worker->has_seen_moves = false;
    look(worker);
}

/* A look that has filled the ordinary pool has not seen all jobs. */
static bool moves_need_look(struct job_worker *worker)
{
    return has_room(&worker->pools[POOL_MOVES]) && (worker->has_seen_moves || !has_room(&worker->pools[POOL_ORDINARY]));
}

static void answered(struct meta_op *op)
{
    struct job_worker *worker = op->data;
    worker->looks = false;
    if (worker->shop.is_stopping) {
        stop_if_idle(worker);
        return;
    }
    struct pool *pool = &worker->pools[worker->filling];
    uint32_t at = 0;
    while (op->status == ERRC_OK && has_room(pool) && job_rows_next(&op->jobs, &at, &worker->job)) {
        pool->after = worker->job.number;
        job_consider(worker, &worker->job);
    }
    bool goes_on = op->status == ERRC_OK && has_room(pool);
    if (goes_on && !op->jobs.truncated) {
        pool->after = 0;
        goes_on = !worker->from_first;
    }
    meta_call_end(&worker->call);
    if (goes_on) {
        look(worker);
    } else if (worker->filling == POOL_ORDINARY && moves_need_look(worker)) {
        pool_fill(worker, POOL_MOVES);
    } else {
        (void)atomic_fetch_add(&worker->shop.metrics.checks, 1);
        timer_start(worker->shop.caller.executor, &worker->timer,
                    worker->kicked ? 0 : poll_delay_ms(worker->shop.caller.executor->env, LOOK_MS));
    }
}

static void look(struct job_worker *worker)
{
    const uint64_t after = worker->pools[worker->filling].after;
    const struct meta_query query = job_rows_query(after, PAGE_ROWS);
    worker->looks = true;
    worker->from_first = worker->from_first || after == 0;
    job_call_query(&worker->shop.caller, &worker->call, &query, answered, worker);
}

static void timer_run(struct task *task)
{
    struct job_worker *worker = container_of(container_of(task, struct timer, task), struct job_worker, timer);
    worker->kicked = false;
    if (has_room(&worker->pools[POOL_ORDINARY])) {
        pool_fill(worker, POOL_ORDINARY);
    } else if (moves_need_look(worker)) {
        pool_fill(worker, POOL_MOVES);
    } else {
        timer_start(worker->shop.caller.executor, &worker->timer, poll_delay_ms(worker->shop.caller.executor->env, LOOK_MS));
    }
}

/* ---- doors ---- */

struct job_worker *job_worker_start(const struct job_worker_config *config)
{
    struct job_worker *worker = mem_zalloc(sizeof(*worker));
    worker->shop = (struct job_shop){ .caller = { config->store->meta, config->store->env, config->executor },
                                      .store = config->store,
                                      .cipher = config->cipher,
                                      .name = config->name,
                                      .splits = !config->alone,
                                      .pace = JOB_PACE_INIT,
                                      .accounts = config->accounts,
                                      .guests = config->guests,
                                      .directory = config->directory };
    worker->timer.task.run = timer_run;
    timer_start(config->executor, &worker->timer, 0);
    return worker;
}

void job_worker_kick(struct job_worker *worker)
{
    worker->kicked = true;
    if (!worker->looks && !worker->shop.is_stopping) {
        timer_start(worker->shop.caller.executor, &worker->timer, 0);
    }
}

void job_worker_retire(struct job_worker *worker)
{
    worker->shop.is_stopping = true;
    timer_stop(worker->shop.caller.executor, &worker->timer);
    for (unsigned i = 0; i < POOL_COUNT; i++) {
        pool_yield(&worker->pools[i]);
    }
}

void job_worker_stop(struct job_worker *worker, void (*done)(void *data), void *data)
{
    worker->stop_done = done;
    worker->stop_data = data;
    job_worker_retire(worker);
    stop_if_idle(worker);
}

const struct job_metrics *job_worker_metrics(const struct job_worker *worker)
{
    return &worker->shop.metrics;
}
