/* executor_threads_parts - what executor_threads.c (the queue) and thread_supply.c (its threads) share. */
#ifndef COMMON_IO_EXECUTOR_THREADS_PARTS_H
#define COMMON_IO_EXECUTOR_THREADS_PARTS_H

#include "common/base/env.h"
#include "common/base/list.h"
#include "common/io/timer_heap.h"

#include <pthread.h>
#include <stdatomic.h>

struct executor_threads {
    struct executor executor;
    char name[16];
    unsigned threads_max;
    struct list link;         /* under the supply's lock, which is taken before `lock` */
    struct timer_heap timers; /* serial only; the thread's own, or under the lock while there is none */
    atomic_uint signalling;   /* posts that have left the lock and still touch us */

    pthread_mutex_t lock; /* guards all that follows */
    pthread_cond_t wake;
    pthread_cond_t thread_left;
    struct task *head;
    struct task **tail;
    bool stopping;
    unsigned thread_count; /* including one that is starting or borrowed */
    unsigned idle;         /* threads inside pthread_cond_wait */
    unsigned waking;       /* of these: signalled, or about to be, and not yet awake */
    unsigned task_count;   /* pools only: queued or running */
    unsigned peak_count;   /* the most threads that it could have used at once in this period */
    unsigned kept_count;   /* the same in the period before; at least 1 */
    uint64_t busy_ns;
    bool has_ended_thread;
    pthread_t ended_thread; /* joined by the next one that ends, or with the executor's end */
};

/* For both, the caller has added the thread to thread_count. The second returns as soon as nothing is left to do. */
void *executor_threads_main(void *data);
void executor_threads_visit(struct executor_threads *self);

void thread_supply_add(struct executor_threads *executor);
void thread_supply_remove(struct executor_threads *executor);
/* An executor needs another thread. Does not block. */
void thread_supply_wake(void);

#endif
