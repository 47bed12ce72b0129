/* Goal: a reader of any shard never sees half of a change, and threads spread over the shards. */
#include "common/base/assert.h"
#include "common/base/sharded_lock.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define SHARDS      3
#define THREADS     (2 * SHARDS)
#define STEPS       4000
#define WRITE_EVERY 100

static struct sharded_lock lock;
static unsigned first, second, reads[SHARDS];

static void *worker(void *data)
{
    for (unsigned i = 0; i < STEPS; i++) {
        const unsigned shard = sharded_lock_take_own(&lock);
        ASSERT(first == second);
        reads[shard]++;
        sharded_lock_give(&lock, shard);
        if (i % WRITE_EVERY == 0) {
            sharded_lock_take_all(&lock);
            first++;
            (void)sched_yield();
            second++;
            sharded_lock_give_all(&lock);
        }
    }
    return data;
}

static void writers_exclude_the_readers_of_all_shards(void **state)
{
    (void)state;
    pthread_t threads[THREADS];
    thread_shard_count_set(SHARDS);
    sharded_lock_init(&lock);
    for (unsigned i = 0; i < THREADS; i++) {
        assert_int_equal(pthread_create(&threads[i], NULL, worker, NULL), 0);
    }
    for (unsigned i = 0; i < THREADS; i++) {
        assert_int_equal(pthread_join(threads[i], NULL), 0);
    }
    assert_int_equal(second, THREADS * STEPS / WRITE_EVERY);
    for (unsigned i = 0; i < SHARDS; i++) {
        assert_int_equal(reads[i], THREADS / SHARDS * STEPS);
    }
}

static void the_count_has_limits(void **state)
{
    (void)state;
    thread_shard_count_set(0);
    assert_int_equal(thread_shard_count(), 1);
    thread_shard_count_set(256);
    assert_int_equal(thread_shard_count(), THREAD_SHARDS_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(writers_exclude_the_readers_of_all_shards),
                                        cmocka_unit_test(the_count_has_limits) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
