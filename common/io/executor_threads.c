#include "common/io/executor_threads.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/executor_threads_parts.h"

#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <time.h>

static __thread const struct executor_threads *current; /* the executor that this thread belongs to */

static struct executor_threads *threads_of(struct executor *executor)
{
    return container_of(executor, struct executor_threads, executor);
}

/* Counts a new task, and returns whether the supply has to hear of it. The lock is held. */
static bool threads_demand(struct executor_threads *self)
{
    if (self->threads_max > 1 && ++self->task_count > self->peak_count && self->peak_count < self->threads_max) {
        self->peak_count++;
        return self->peak_count > self->kept_count || self->peak_count > self->thread_count;
    }
    return self->thread_count == 0;
}

static void threads_post(struct executor *executor, struct task *task)
{
    struct executor_threads *self = threads_of(executor);
    task->next = NULL;
    (void)pthread_mutex_lock(&self->lock);
    *self->tail = task;
    self->tail = &task->next;
    const bool needs_thread = threads_demand(self);
    bool wakes = self->idle > self->waking;
    if (wakes) {
        self->waking++;
        (void)atomic_fetch_add(&self->signalling, 1); /* from here on the task may run and end us */
    }
    (void)pthread_mutex_unlock(&self->lock);
    if (wakes) { /* without the lock, which the woken thread would only run into */
        (void)pthread_cond_signal(&self->wake);
        (void)atomic_fetch_sub(&self->signalling, 1);
    }
    if (needs_thread) {
        thread_supply_wake();
    }
}

/* Sleeps until a post, the first timer or the end. The lock is held. */
static void threads_wait(struct executor_threads *self)
{
    const struct timer *first = timer_heap_first(&self->timers);
    struct timespec until;
    if (first != NULL) {
        uint64_t now = env_now_ns(self->executor.env);
        if (first->deadline_ns <= now) {
            return;
        }
        uint64_t delay = first->deadline_ns - now;
        (void)clock_gettime(CLOCK_MONOTONIC, &until);
        uint64_t sum = (uint64_t)until.tv_nsec + delay % 1000000000u;
        until.tv_sec += (time_t)(delay / 1000000000u + sum / 1000000000u);
        until.tv_nsec = (long)(sum % 1000000000u);
    }
    self->idle++;
    if (first != NULL) {
        (void)pthread_cond_timedwait(&self->wake, &self->lock, &until);
    } else {
        (void)pthread_cond_wait(&self->wake, &self->lock);
    }
    self->idle--;
    if (self->waking > 0) { /* awake for another reason: then this thread looks at the queue all the same */
        self->waking--;
    }
}

/* All that is queued for a serial executor, one task for a thread of a pool. The lock is held. */
static struct task *threads_take(struct executor_threads *self)
{
    struct task *batch = self->head;
    if (batch == NULL) {
        return NULL;
    }
    if (self->threads_max == 1) {
        self->head = NULL;
    } else {
        self->head = batch->next;
        batch->next = NULL;
    }
    if (self->head == NULL) {
        self->tail = &self->head;
    }
    return batch;
}

static void run_batch(struct task *batch)
{
    while (batch != NULL) {
        struct task *next = batch->next; /* before it runs: it may be posted again or freed */
        batch->run(batch);
        batch = next;
    }
}

/* Runs tasks, if there are any, and the timers that are due. The lock is held, and released meanwhile. */
static void threads_turn(struct executor_threads *self)
{
    struct task *batch = threads_take(self);
    const bool is_counted = batch != NULL && self->threads_max > 1;
    (void)pthread_mutex_unlock(&self->lock);
    const uint64_t began_ns = env_now_ns(self->executor.env);
    run_batch(batch);
    if (timer_heap_first(&self->timers) != NULL) {
        timer_heap_run_due(&self->timers, env_now_ns(self->executor.env));
    }
    const uint64_t took_ns = env_now_ns(self->executor.env) - began_ns;
    (void)pthread_mutex_lock(&self->lock);
    self->busy_ns += took_ns;
    if (is_counted) {
        self->task_count--;
    }
}

static bool threads_are_too_many(const struct executor_threads *self)
{
    return self->stopping || (self->thread_count > self->kept_count && self->thread_count > self->peak_count);
}

/* Releases the lock, after which the executor may be gone. */
static void threads_leave(struct executor_threads *self)
{
    self->thread_count--;
    (void)pthread_cond_signal(&self->thread_left);
    (void)pthread_mutex_unlock(&self->lock);
}

void *executor_threads_main(void *data)
{
    struct executor_threads *self = data;
    (void)pthread_setname_np(pthread_self(), self->name);
    current = self;
    (void)pthread_mutex_lock(&self->lock);
    while (self->head != NULL || !threads_are_too_many(self)) {
        if (self->head == NULL) {
            threads_wait(self);
        }
        threads_turn(self);
    }
    const bool has_predecessor = self->has_ended_thread;
    const pthread_t predecessor = self->ended_thread;
    self->has_ended_thread = true;
    self->ended_thread = pthread_self();
    threads_leave(self);
    if (has_predecessor) {
        (void)pthread_join(predecessor, NULL);
    }
    return NULL;
}

/* On a thread that is not its own. The lock is held. */
static void threads_drain(struct executor_threads *self)
{
    const struct executor_threads *own = current;
    current = self;
    do {
        threads_turn(self);
    } while (self->head != NULL);
    current = own;
}

void executor_threads_visit(struct executor_threads *self)
{
    (void)pthread_mutex_lock(&self->lock);
    threads_drain(self);
    threads_leave(self);
}

static void threads_timer_stop(struct executor *executor, struct timer *timer)
{
    struct executor_threads *self = threads_of(executor);
    ASSERT(current == self);
    timer_heap_remove(&self->timers, timer);
}

static void threads_timer_start(struct executor *executor, struct timer *timer, uint64_t delay_ms)
{
    struct executor_threads *self = threads_of(executor);
    ASSERT(self->threads_max == 1);
    threads_timer_stop(executor, timer);
    timer->executor = executor;
    timer->deadline_ns = env_now_ns(executor->env) + delay_ms * 1000000u;
    timer_heap_add(&self->timers, timer);
}

static void threads_destroy(struct executor *executor)
{
    struct executor_threads *self = threads_of(executor);
    ASSERT(current != self);
    (void)pthread_mutex_lock(&self->lock);
    self->stopping = true;
    (void)pthread_cond_broadcast(&self->wake);
    while (self->thread_count > 0 || self->head != NULL) {
        if (self->thread_count > 0) {
            (void)pthread_cond_wait(&self->thread_left, &self->lock);
            continue;
        }
        self->thread_count++; /* the caller would only wait for a thread, so it does the work */
        threads_drain(self);
        self->thread_count--;
    }
    (void)pthread_mutex_unlock(&self->lock);
    thread_supply_remove(self);
    if (self->has_ended_thread) {
        (void)pthread_join(self->ended_thread, NULL);
    }
    while (atomic_load(&self->signalling) > 0) {
        (void)sched_yield();
    }
    (void)pthread_cond_destroy(&self->thread_left);
    (void)pthread_cond_destroy(&self->wake);
    (void)pthread_mutex_destroy(&self->lock);
    timer_heap_done(&self->timers);
    mem_free(self);
}

static const struct executor_vt threads_vt = {
    threads_post,
    threads_timer_start,
    threads_timer_stop,
    threads_destroy,
};

struct executor *executor_threads_create(struct env *env, const char *name, unsigned threads)
{
    ASSERT(threads > 0);
    struct executor_threads *self = mem_zalloc(sizeof(*self));
    self->executor = (struct executor){ &threads_vt, env };
    self->tail = &self->head;
    self->threads_max = threads;
    self->kept_count = 1;
    (void)snprintf(self->name, sizeof(self->name), "%s", name);
    (void)pthread_mutex_init(&self->lock, NULL);
    pthread_condattr_t attributes;
    (void)pthread_condattr_init(&attributes);
    (void)pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    (void)pthread_cond_init(&self->wake, &attributes);
    (void)pthread_condattr_destroy(&attributes);
    (void)pthread_cond_init(&self->thread_left, NULL);
    thread_supply_add(self);
    return &self->executor;
}

uint64_t executor_threads_busy_ns(struct executor *executor)
{
    if (executor == NULL || executor->vt != &threads_vt) {
        return 0;
    }
    struct executor_threads *self = threads_of(executor);
    (void)pthread_mutex_lock(&self->lock);
    const uint64_t busy_ns = self->busy_ns;
    (void)pthread_mutex_unlock(&self->lock);
    return busy_ns;
}
