/* Goal: threads that take, wait for and give bytes never exceed the limit, and no waiter is forgotten. */
#include "common/base/assert.h"
#include "gateway/data/data_budget.h"

#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define THREADS     4
#define STEPS       5000
#define LIMIT_BYTES 100

/* Its executor is a mock that only wakes the thread. */
struct taker {
    struct executor executor;
    sem_t granted;
    pthread_t thread;
    unsigned seed;
};

static struct data_budget budget;
static atomic_uint held_bytes;

static void taker_wake(struct executor *executor, struct task *task)
{
    (void)task;
    (void)sem_post(&container_of(executor, struct taker, executor)->granted);
}

static bool taker_take(struct taker *taker, unsigned bytes)
{
    struct data_budget_wait wait = { .executor = &taker->executor };
    if (data_budget_take(&budget, bytes, &wait)) {
        return true;
    }
    if (rand_r(&taker->seed) % 4 == 0 && data_budget_cancel(&budget, &wait)) {
        return false;
    }
    return TEMP_FAILURE_RETRY(sem_wait(&taker->granted)) == 0;
}

static void *taker_main(void *data)
{
    struct taker *taker = data;
    for (unsigned i = 0; i < STEPS; i++) {
        const unsigned bytes = 1 + (unsigned)rand_r(&taker->seed) % LIMIT_BYTES;
        if (i % 4 == 0 ? data_budget_try(&budget, bytes) : taker_take(taker, bytes)) {
            const unsigned before = atomic_fetch_add(&held_bytes, bytes);
            ASSERT(before + bytes <= LIMIT_BYTES);
            (void)atomic_fetch_sub(&held_bytes, bytes);
            data_budget_give(&budget, bytes);
        }
    }
    return NULL;
}

static void threads_stay_within_the_limit(void **state)
{
    (void)state;
    static const struct executor_vt waking = { .post = taker_wake };
    struct taker takers[THREADS];
    data_budget_init(&budget, LIMIT_BYTES);
    data_budget_force(&budget, LIMIT_BYTES); /* so that they begin by waiting */
    for (unsigned i = 0; i < THREADS; i++) {
        takers[i] = (struct taker){ .executor.vt = &waking, .seed = i + 1 };
        assert_int_equal(sem_init(&takers[i].granted, 0, 0), 0);
        assert_int_equal(pthread_create(&takers[i].thread, NULL, taker_main, &takers[i]), 0);
    }
    while (!data_budget_pressed(&budget)) {
        (void)sched_yield();
    }
    data_budget_give(&budget, LIMIT_BYTES);
    for (unsigned i = 0; i < THREADS; i++) {
        assert_int_equal(pthread_join(takers[i].thread, NULL), 0);
    }
    assert_int_equal(data_budget_used(&budget), 0);
    assert_false(data_budget_pressed(&budget));
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(threads_stay_within_the_limit) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
