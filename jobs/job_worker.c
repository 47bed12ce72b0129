#include "jobs/job_worker.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "jobs/job_run.h"

#define LOOK_MS 1000
#define PAGE_ROWS 256
#define WATCHES_MAX 512

struct job_worker {
    struct job_shop shop;
    struct timer timer;
    struct meta_call call;
    bool looks, kicked, stopping;
    void (*stop_done)(void *data);
    void *stop_data;
    uint64_t after;                  /* the look goes on behind this job: each has its turn */
    bool from_first;                 /* it has come by the first job */
    struct run *runs[RUNS_MAX];
    struct row_watch watches[WATCHES_MAX]; /* by a hash of the id; one that is pushed out only waits longer */
    struct job_rows job;
    uint64_t unreadable;             /* the last job that was said to be */
};

static void look(struct job_worker *worker);

static struct run **run_place(struct job_worker *worker, const struct run *run)
{
    for (unsigned i = 0; i < RUNS_MAX; i++) {
        if (worker->runs[i] == run) {
            return &worker->runs[i];
        }
    }
    return NULL;
}

static bool works_on(const struct job_worker *worker, uint64_t job)
{
    bool works = false;
    for (unsigned i = 0; i < RUNS_MAX; i++) {
        works = works || (worker->runs[i] != NULL && worker->runs[i]->job.number == job);
    }
    return works;
}

static void stop_if_idle(struct job_worker *worker)
{
    if (!worker->looks && atomic_load(&worker->shop.metrics.runs) == 0) {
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
    *run_place(worker, run) = NULL;
    if (worker->stopping) {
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
        *ret_index = *ret_index == 0 && runs && can_be_had ? i + 1 : *ret_index;
        closes = closes && (!is_open || (!runs && can_be_had));
    }
    return *ret_index > 0 || (closes && is_free(worker, &job->rows[0], &job->head.lease));
}

static void job_consider(struct job_worker *worker, const struct job_rows *job)
{
    unsigned index = 0;
    if (job->status != ERRC_OK && job->number > worker->unreadable) {
        LOG_WARN(log_event("job_unreadable"), log_u64("job", job->number), log_text("status", errc_text(job->status)));
        worker->unreadable = job->number;
    } else if (job->status == ERRC_OK && !works_on(worker, job->number) && row_find(worker, job, &index)) {
        *run_place(worker, NULL) = run_begin(&worker->shop, job, index, run_over, worker);
    }
}

/* ---- looking ---- */

static void answered(struct meta_op *op)
{
    struct job_worker *worker = op->data;
    worker->looks = false;
    if (worker->stopping) {
        stop_if_idle(worker);
        return;
    }
    uint32_t at = 0;
    while (op->status == ERRC_OK && run_place(worker, NULL) != NULL && job_rows_next(&op->jobs, &at, &worker->job)) {
        worker->after = worker->job.number;
        job_consider(worker, &worker->job);
    }
    bool goes_on = op->status == ERRC_OK && run_place(worker, NULL) != NULL;
    if (goes_on && !op->jobs.truncated) {
        worker->after = 0;
        goes_on = !worker->from_first;
    }
    meta_call_end(&worker->call);
    if (goes_on) {
        look(worker);
    } else {
        (void)atomic_fetch_add(&worker->shop.metrics.checks, 1);
        timer_start(worker->shop.caller.executor, &worker->timer, worker->kicked ? 0 : LOOK_MS);
    }
}

static void look(struct job_worker *worker)
{
    const struct meta_query query = job_rows_query(worker->after, PAGE_ROWS);
    worker->looks = true;
    worker->from_first = worker->from_first || worker->after == 0;
    job_call_query(&worker->shop.caller, &worker->call, &query, answered, worker);
}

static void timer_run(struct task *task)
{
    struct job_worker *worker = container_of(container_of(task, struct timer, task), struct job_worker, timer);
    worker->kicked = false;
    worker->from_first = false;
    if (run_place(worker, NULL) != NULL) {
        look(worker);
    } else {
        timer_start(worker->shop.caller.executor, &worker->timer, LOOK_MS);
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
    if (!worker->looks && !worker->stopping) {
        timer_start(worker->shop.caller.executor, &worker->timer, 0);
    }
}

void job_worker_stop(struct job_worker *worker, void (*done)(void *data), void *data)
{
    worker->stopping = true;
    worker->stop_done = done;
    worker->stop_data = data;
    timer_stop(worker->shop.caller.executor, &worker->timer);
    for (unsigned i = 0; i < RUNS_MAX; i++) {
        if (worker->runs[i] != NULL) {
            run_yield(worker->runs[i]);
        }
    }
    stop_if_idle(worker);
}

const struct job_metrics *job_worker_metrics(const struct job_worker *worker)
{
    return &worker->shop.metrics;
}
