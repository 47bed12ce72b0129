#include "common/io/loop.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/base/thread_shard.h"
#include "common/io/thread_supply.h"
#include "common/io/timer_heap.h"

#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <unistd.h>
#include <uv.h>

#define LOOP_BATCHES_MAX 64 /* of posted tasks, before sockets have their turn again */

struct loop {
    struct executor executor;
    uv_loop_t uv;
    int bell;             /* an eventfd that wakes the loop. With libuv's own the woken thread spins until the waker has gone on */
    uv_poll_t bell_poll;
    atomic_uint ringing;  /* posts that have left the lock and still touch us */
    uv_prepare_t prepare; /* runs posted tasks before the loop sleeps */
    uv_timer_t alarm;     /* the first of timers */
    uint64_t alarm_ns;    /* deadline it is set for, 0: not running */
    struct timer_heap timers; /* the loop thread's */
    pthread_mutex_t lock; /* guards head, tail and may_sleep */
    struct task *head;
    struct task **tail;
    bool may_sleep;       /* it has found no task, and nobody has rung since */
    atomic_bool stopping;
    bool has_thread;
    pthread_t thread;
    unsigned shard_number;
    char name[16];
};

static __thread const struct loop *current; /* the loop that this thread runs */

bool loop_is_current(const struct loop *loop)
{
    return current == loop;
}

struct executor *loop_executor(struct loop *loop)
{
    return &loop->executor;
}

struct uv_loop_s *loop_uv(struct loop *loop)
{
    return &loop->uv;
}

static struct loop *loop_of(struct executor *executor)
{
    return container_of(executor, struct loop, executor);
}

static void bell_ring(struct loop *self)
{
    (void)eventfd_write(self->bell, 1); /* fails only where it has rung 2^64 times */
}

static void on_bell(uv_poll_t *poll, int status, int events)
{
    const struct loop *self = poll->data;
    eventfd_t rings;
    (void)status;
    (void)events;
    (void)eventfd_read(self->bell, &rings); /* the next round's prepare runs the tasks */
}

static void loop_post(struct executor *executor, struct task *task)
{
    struct loop *self = loop_of(executor);
    task->next = NULL;
    (void)pthread_mutex_lock(&self->lock);
    *self->tail = task;
    self->tail = &task->next;
    bool rings = self->may_sleep && !loop_is_current(self); /* posts are run before the loop sleeps */
    self->may_sleep = false;
    if (rings) {
        (void)atomic_fetch_add(&self->ringing, 1); /* from here on the task may run and end us */
    }
    (void)pthread_mutex_unlock(&self->lock);
    if (rings) { /* without the lock, which the woken thread would only run into */
        bell_ring(self);
        (void)atomic_fetch_sub(&self->ringing, 1);
    }
}

static struct task *loop_take(struct loop *self)
{
    (void)pthread_mutex_lock(&self->lock);
    struct task *batch = self->head;
    self->head = NULL;
    self->tail = &self->head;
    self->may_sleep = batch == NULL;
    (void)pthread_mutex_unlock(&self->lock);
    return batch;
}

/* True when nothing is left. */
static bool loop_drain(struct loop *self)
{
    for (unsigned i = 0; i < LOOP_BATCHES_MAX; i++) {
        struct task *batch = loop_take(self);
        if (batch == NULL) {
            return true;
        }
        while (batch != NULL) {
            struct task *next = batch->next; /* before it runs: it may be posted again or freed */
            batch->run(batch);
            batch = next;
        }
    }
    return false;
}

static void on_alarm(uv_timer_t *alarm);

static void alarm_update(struct loop *self)
{
    const struct timer *first = timer_heap_first(&self->timers);
    if (first == NULL || first->deadline_ns == self->alarm_ns) {
        return; /* an alarm without a timer is harmless */
    }
    uint64_t now = env_now_ns(self->executor.env);
    uint64_t delay_ns = first->deadline_ns > now ? first->deadline_ns - now : 0;
    self->alarm_ns = first->deadline_ns;
    uv_update_time(&self->uv);
    (void)uv_timer_start(&self->alarm, on_alarm, (delay_ns + 999999u) / 1000000u, 0);
}

static void on_alarm(uv_timer_t *alarm)
{
    struct loop *self = alarm->data;
    self->alarm_ns = 0;
    timer_heap_run_due(&self->timers, env_now_ns(self->executor.env));
    alarm_update(self);
}

static void on_prepare(uv_prepare_t *prepare)
{
    struct loop *self = prepare->data;
    if (!loop_drain(self)) {
        bell_ring(self);
    } else if (atomic_load(&self->stopping)) {
        uv_stop(&self->uv);
    }
}

static void loop_timer_stop(struct executor *executor, struct timer *timer)
{
    struct loop *self = loop_of(executor);
    ASSERT(loop_is_current(self));
    timer_heap_remove(&self->timers, timer);
}

static void loop_timer_start(struct executor *executor, struct timer *timer, uint64_t delay_ms)
{
    struct loop *self = loop_of(executor);
    loop_timer_stop(executor, timer);
    timer->executor = executor;
    timer->deadline_ns = env_now_ns(executor->env) + delay_ms * 1000000u;
    timer_heap_add(&self->timers, timer);
    alarm_update(self);
}

static void loop_executor_destroy(struct executor *executor)
{
    loop_destroy(loop_of(executor));
}

static const struct executor_vt loop_vt = {
    loop_post,
    loop_timer_start,
    loop_timer_stop,
    loop_executor_destroy,
};

enum errc loop_create(struct env *env, const char *name, struct loop **ret_loop, struct error *e)
{
    struct loop *self = mem_zalloc(sizeof(*self));
    int failed = uv_loop_init(&self->uv);
    if (failed != 0) {
        mem_free(self);
        return error_set_sys(e, -failed, "cannot create an event loop");
    }
    self->bell = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    failed = self->bell < 0 ? -errno : uv_poll_init(&self->uv, &self->bell_poll, self->bell);
    if (failed != 0) {
        (void)close(self->bell);
        (void)uv_loop_close(&self->uv);
        mem_free(self);
        return error_set_sys(e, -failed, "cannot create an event loop");
    }
    self->executor = (struct executor){ &loop_vt, env };
    self->tail = &self->head;
    self->shard_number = thread_shard_loop_number_new();
    (void)pthread_mutex_init(&self->lock, NULL);
    (void)snprintf(self->name, sizeof(self->name), "%s", name);
    (void)uv_prepare_init(&self->uv, &self->prepare);
    (void)uv_timer_init(&self->uv, &self->alarm);
    self->bell_poll.data = self->prepare.data = self->alarm.data = self;
    (void)uv_poll_start(&self->bell_poll, UV_READABLE, on_bell);
    (void)uv_prepare_start(&self->prepare, on_prepare);
    (void)signal(SIGPIPE, SIG_IGN); /* a client that left is an error of its write, not the end of us */
    *ret_loop = self;
    return ERRC_OK;
}

void loop_run(struct loop *self)
{
    ASSERT(current == NULL);
    current = self;
    (void)uv_run(&self->uv, UV_RUN_DEFAULT);
    current = NULL;
}

static void *loop_main(void *data)
{
    struct loop *self = data;
    (void)pthread_setname_np(pthread_self(), self->name);
    thread_shard_number_set(self->shard_number);
    loop_run(self);
    return NULL;
}

enum errc loop_start(struct loop *self, struct error *e)
{
    ASSERT(!self->has_thread);
    sigset_t all;
    sigset_t before;
    (void)sigfillset(&all); /* signals belong to the main thread */
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    int failed = pthread_create(&self->thread, NULL, loop_main, self);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (failed != 0) {
        return error_set(e, ERRC_LIMIT, "cannot start thread '%s': " THREAD_SUPPLY_ADVICE, self->name);
    }
    self->has_thread = true;
    return ERRC_OK;
}

void loop_stop(struct loop *self)
{
    atomic_store(&self->stopping, true);
    bell_ring(self);
}

static void close_handle(uv_handle_t *handle, void *data)
{
    (void)data;
    if (!uv_is_closing(handle)) {
        uv_close(handle, NULL);
    }
}

void loop_join(struct loop *self)
{
    ASSERT(current == NULL);
    loop_stop(self);
    if (self->has_thread) {
        (void)pthread_join(self->thread, NULL);
        self->has_thread = false;
    }
    current = self; /* this thread stands in for the loop's */
    while (!loop_drain(self)) {
    }
    current = NULL;
}

void loop_destroy(struct loop *self)
{
    loop_join(self);
    current = self;
    uv_walk(&self->uv, close_handle, NULL);
    (void)uv_run(&self->uv, UV_RUN_DEFAULT);
    while (!loop_drain(self)) {
    }
    current = NULL;
    int failed = uv_loop_close(&self->uv);
    ASSERT(failed == 0);
    while (atomic_load(&self->ringing) > 0) {
        (void)sched_yield();
    }
    (void)close(self->bell);
    (void)pthread_mutex_destroy(&self->lock);
    timer_heap_done(&self->timers);
    mem_free(self);
}
