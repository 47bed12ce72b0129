/*
 * The one place where a thread of the server sleeps until another one has done something for it. The simulated cluster
 * (tests/sim), which has one thread, is linked with a waiter of its own instead (tests/sim/lib/coordinator_sim.c).
 */
#include "features/service/wait.h"

void waiter_init(struct waiter *waiter)
{
    (void)pthread_mutex_init(&waiter->lock, NULL); /* default attributes: cannot fail on Linux */
    (void)pthread_cond_init(&waiter->wake, NULL);
    waiter->done = false;
    waiter->status = ERRC_OK;
}

void waiter_wake(struct waiter *waiter, enum errc status)
{
    (void)pthread_mutex_lock(&waiter->lock);
    waiter->done = true;
    waiter->status = status;
    (void)pthread_cond_signal(&waiter->wake);
    (void)pthread_mutex_unlock(&waiter->lock);
}

enum errc waiter_wait(struct waiter *waiter)
{
    (void)pthread_mutex_lock(&waiter->lock);
    while (!waiter->done) {
        (void)pthread_cond_wait(&waiter->wake, &waiter->lock);
    }
    enum errc status = waiter->status;
    (void)pthread_mutex_unlock(&waiter->lock);
    (void)pthread_cond_destroy(&waiter->wake);
    (void)pthread_mutex_destroy(&waiter->lock);
    return status;
}
