#include "gateway/request/fair_lane.h"

#include "common/base/mem.h"
#include "common/io/thread_supply.h"
#include "gateway/access/principal.h"

#include <pthread.h>
#include <sys/param.h>

/* It exists while the account has calls. */
struct account_queue {
    struct list link;
    struct list calls;
    uint8_t number[ACCOUNT_NUMBER_BYTES];
    unsigned running, places;
};

struct worker {
    struct task task;
    struct fair_lane *lane;
    bool is_busy;
};

struct fair_lane {
    struct env *env;
    struct fair_lane_config config;
    pthread_mutex_t lock; /* of all that follows */
    struct executor *executor;
    struct list accounts; /* the one that was served last is at the end */
    unsigned places;
    struct worker workers[];
};

static struct account_queue *queue_get(struct fair_lane *lane, struct slice account)
{
    uint8_t number[ACCOUNT_NUMBER_BYTES] = { 0 };
    if (account.len == sizeof(number)) {
        memcpy(number, account.data, sizeof(number));
    }
    list_for_each(node, &lane->accounts)
    {
        struct account_queue *queue = container_of(node, struct account_queue, link);
        if (memcmp(queue->number, number, sizeof(number)) == 0) {
            return queue;
        }
    }
    struct account_queue *queue = mem_zalloc(sizeof(*queue));
    memcpy(queue->number, number, sizeof(number));
    list_init(&queue->calls);
    list_append(&lane->accounts, &queue->link);
    return queue;
}

static void queue_free_if_idle(struct account_queue *queue)
{
    if (queue->places == 0) {
        list_remove(&queue->link);
        mem_free(queue);
    }
}

/* NULL: no call may begin now. */
static struct account_queue *queue_choose(struct fair_lane *lane)
{
    struct account_queue *chosen = NULL;
    list_for_each(node, &lane->accounts)
    {
        struct account_queue *queue = container_of(node, struct account_queue, link);
        const bool may_begin = !list_empty(&queue->calls) && queue->running < lane->config.account_threads;
        if (may_begin && (chosen == NULL || queue->running < chosen->running)) {
            chosen = queue;
        }
    }
    return chosen;
}

/* Called with the lock, which it releases while the call runs. */
static void queue_serve(struct fair_lane *lane, struct account_queue *queue)
{
    struct fair_call *call = container_of(list_pop(&queue->calls), struct fair_call, link);
    const unsigned places = call->places;
    queue->running++;
    list_remove(&queue->link);
    list_append(&lane->accounts, &queue->link);
    (void)pthread_mutex_unlock(&lane->lock);
    call->run(call);
    (void)pthread_mutex_lock(&lane->lock);
    queue->running--;
    queue->places -= places;
    lane->places -= places;
    queue_free_if_idle(queue);
}

static void worker_run(struct task *task)
{
    struct worker *worker = container_of(task, struct worker, task);
    struct fair_lane *lane = worker->lane;
    if (lane->config.thread_prepare != NULL) {
        lane->config.thread_prepare();
    }
    (void)pthread_mutex_lock(&lane->lock);
    for (struct account_queue *queue; (queue = queue_choose(lane)) != NULL;) {
        queue_serve(lane, queue);
    }
    worker->is_busy = false;
    (void)pthread_mutex_unlock(&lane->lock);
}

/* If all are busy, the first that finishes looks at the queues again. */
static void worker_wake(struct fair_lane *lane)
{
    if (lane->executor == NULL) {
        lane->executor = lane->env->vt->executor_create(lane->env, lane->config.name, lane->config.threads);
    }
    for (struct worker *worker = lane->workers; worker < lane->workers + lane->config.threads; worker++) {
        if (!worker->is_busy) {
            *worker = (struct worker){ .task.run = worker_run, .lane = lane, .is_busy = true };
            executor_post(lane->executor, &worker->task);
            return;
        }
    }
}

bool fair_lane_submit(struct fair_lane *lane, struct slice account, struct fair_call *call)
{
    ASSERT(call->places > 0);
    (void)pthread_mutex_lock(&lane->lock);
    struct account_queue *queue = queue_get(lane, account);
    const bool has_room = queue->places + call->places <= lane->config.account_places && lane->places + call->places <= lane->config.places;
    if (has_room) {
        queue->places += call->places;
        lane->places += call->places;
        list_append(&queue->calls, &call->link);
        worker_wake(lane);
    } else {
        queue_free_if_idle(queue);
    }
    (void)pthread_mutex_unlock(&lane->lock);
    return has_room;
}

struct fair_lane *fair_lane_create(struct env *env, const struct fair_lane_config *config)
{
    ASSERT(config->account_threads < config->threads && config->account_places < config->places);
    struct fair_lane *lane = mem_zalloc(sizeof(*lane) + config->threads * sizeof(lane->workers[0]));
    lane->env = env;
    lane->config = *config;
    /* An account's share shrinks with the pool, or its calls could occupy every thread. */
    const unsigned threads = MIN(config->threads, thread_supply_pool_max());
    lane->config.account_threads = MAX(config->account_threads * threads / config->threads, 1);
    list_init(&lane->accounts);
    (void)pthread_mutex_init(&lane->lock, NULL);
    return lane;
}

void fair_lane_destroy(struct fair_lane *lane)
{
    if (lane->executor != NULL) {
        executor_destroy(lane->executor);
    }
    ASSERT(list_empty(&lane->accounts));
    (void)pthread_mutex_destroy(&lane->lock);
    mem_free(lane);
}
