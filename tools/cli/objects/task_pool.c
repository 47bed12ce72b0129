#include "tools/cli/objects/task_pool.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

#include <pthread.h>
#include <signal.h>

struct task {
    task_fn run; /* NULL: no task */
    void *data;
};

struct task_pool {
    const struct s3_session *main_session;
    pthread_t workers[TASK_POOL_WORKERS_MAX];
    unsigned worker_count;

    pthread_mutex_t lock;
    pthread_cond_t offered, taken;
    struct task offer;
    bool is_closing;
};

static struct task task_take(struct task_pool *pool)
{
    (void)pthread_mutex_lock(&pool->lock);
    while (pool->offer.run == NULL && !pool->is_closing) {
        (void)pthread_cond_wait(&pool->offered, &pool->lock);
    }
    const struct task task = pool->offer;
    pool->offer.run = NULL;
    (void)pthread_cond_signal(&pool->taken);
    (void)pthread_mutex_unlock(&pool->lock);
    return task;
}

static void *worker_run(void *data)
{
    struct task_pool *pool = data;
    struct s3_session session;
    s3_session_open(&session, pool->main_session->connection);
    for (struct task task = task_take(pool); task.run != NULL; task = task_take(pool)) {
        task.run(&session, task.data);
    }
    s3_session_close(&session);
    return NULL;
}

struct task_pool *task_pool_create(const struct s3_session *main_session, unsigned worker_count)
{
    ASSERT(worker_count <= TASK_POOL_WORKERS_MAX);
    struct task_pool *pool = mem_alloc(sizeof(*pool));
    *pool = (struct task_pool){ .main_session = main_session,
                                .lock = PTHREAD_MUTEX_INITIALIZER,
                                .offered = PTHREAD_COND_INITIALIZER,
                                .taken = PTHREAD_COND_INITIALIZER };
    /* Ctrl-C also ends the program that feeds standard input. The main thread must get the signal before it sees that end. */
    sigset_t interrupts, previous;
    (void)sigemptyset(&interrupts);
    (void)sigaddset(&interrupts, SIGINT);
    (void)sigaddset(&interrupts, SIGTERM);
    (void)sigaddset(&interrupts, SIGHUP);
    (void)pthread_sigmask(SIG_BLOCK, &interrupts, &previous);
    while (pool->worker_count < worker_count && pthread_create(&pool->workers[pool->worker_count], NULL, worker_run, pool) == 0) {
        pool->worker_count++;
    }
    (void)pthread_sigmask(SIG_SETMASK, &previous, NULL);
    return pool;
}

void task_pool_submit(struct task_pool *pool, struct s3_session *caller, task_fn task, void *data)
{
    if (caller != pool->main_session || pool->worker_count == 0) {
        task(caller, data);
        return;
    }
    (void)pthread_mutex_lock(&pool->lock);
    pool->offer = (struct task){ task, data };
    (void)pthread_cond_signal(&pool->offered);
    while (pool->offer.run != NULL) {
        (void)pthread_cond_wait(&pool->taken, &pool->lock);
    }
    (void)pthread_mutex_unlock(&pool->lock);
}

void task_pool_destroy(struct task_pool *pool)
{
    (void)pthread_mutex_lock(&pool->lock);
    pool->is_closing = true;
    (void)pthread_cond_broadcast(&pool->offered);
    (void)pthread_mutex_unlock(&pool->lock);
    for (unsigned i = 0; i < pool->worker_count; i++) {
        (void)pthread_join(pool->workers[i], NULL);
    }
    mem_free(pool);
}
