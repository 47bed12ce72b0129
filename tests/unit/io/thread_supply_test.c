/*
 * Goal: pools grow and shrink, and all work gets done while the system refuses threads.
 * Method: the kernel's own RLIMIT_NPROC. It does not bind root, so root becomes nobody.
 */
#include "common/base/kv.h"
#include "common/io/executor_threads.h"
#include "common/io/name_lookup.h"
#include "common/io/thread_priority.h"
#include "common/io/thread_supply.h"
#include "tests/lib/waiting.h"

#include <errno.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cmocka.h>

#define NOBODY     65534
#define PERIOD_MS  5
#define TASK_COUNT 40

static struct task tasks[TASK_COUNT];
static atomic_uint begun_count, ended_count;
static atomic_int last_priority;
static sem_t permits;
static unsigned base_threads;

static void threads_allow(bool is_allowed)
{
    struct rlimit limit;
    assert_int_equal(getrlimit(RLIMIT_NPROC, &limit), 0);
    limit.rlim_cur = is_allowed ? limit.rlim_max : 1;
    assert_int_equal(setrlimit(RLIMIT_NPROC, &limit), 0);
}

static unsigned added_threads(void)
{
    return thread_supply_process_threads() - base_threads;
}

static void held_run(struct task *task)
{
    (void)task;
    last_priority = getpriority(PRIO_PROCESS, 0);
    begun_count++;
    (void)TEMP_FAILURE_RETRY(sem_wait(&permits));
    ended_count++;
}

static void held_post(struct executor *executor, unsigned first, unsigned count)
{
    for (unsigned i = first; i < first + count; i++) {
        tasks[i].run = held_run;
        executor_post(executor, &tasks[i]);
    }
}

static void held_release(unsigned count)
{
    const unsigned wanted_count = ended_count + count;
    for (unsigned i = 0; i < count; i++) {
        (void)sem_post(&permits);
    }
    WAIT_UNTIL(ended_count == wanted_count);
}

static struct executor *executor_make(unsigned threads)
{
    return executor_threads_create(env_real(), "test", threads);
}

static void a_pool_grows_and_shrinks(void **state)
{
    (void)state;
    struct executor *pool = executor_make(16);
    assert_int_equal(added_threads(), 1);
    unsigned seed = 1;
    for (unsigned round = 0; round < 60; round++) {
        const unsigned count = 1 + (unsigned)rand_r(&seed) % TASK_COUNT;
        held_post(pool, 0, count);
        WAIT_UNTIL(begun_count - ended_count == (count < 16 ? count : 16));
        held_release(count);
        (void)usleep((unsigned)rand_r(&seed) % (3000 * PERIOD_MS)); /* so that some rounds meet threads that are ending */
    }
    WAIT_UNTIL(added_threads() == 1);
    executor_destroy(pool);
}

static void pools_leave_room_under_a_known_limit(void **state)
{
    (void)state;
    struct executor *pools[4];
    assert_int_equal(thread_supply_start(32, PERIOD_MS, NULL), ERRC_OK);
    for (unsigned i = 0; i < 4; i++) {
        pools[i] = executor_make(10);
    }
    held_post(pools[0], 0, 10);
    WAIT_UNTIL(thread_supply_short_count() == 1);
    assert_int_equal(added_threads(), 8 + 3);
    for (unsigned i = 1; i < 4; i++) {
        held_post(pools[i], i * 10, 10);
    }
    WAIT_UNTIL(thread_supply_short_count() == 4);
    assert_int_equal(thread_supply_process_threads(), 28);
    held_release(40);
    for (unsigned i = 0; i < 4; i++) {
        executor_destroy(pools[i]);
    }
}

static void a_stuck_pool_holds_up_no_other_and_grows_later(void **state)
{
    (void)state;
    struct executor *stuck = executor_make(8), *other = executor_make(8);
    threads_allow(false);
    held_post(stuck, 0, 8);
    held_post(other, 8, 1);
    WAIT_UNTIL(thread_supply_short_count() == 1 && begun_count == 2);
    threads_allow(true);
    WAIT_UNTIL(begun_count == 9);
    held_release(9);
    executor_destroy(stuck);
    executor_destroy(other);
}

static void executors_without_threads_run_tasks_and_timers(void **state)
{
    (void)state;
    struct executor *executors[10];
    threads_allow(false);
    for (unsigned i = 0; i < 10; i++) {
        executors[i] = executor_make(1 + i % 2);
        held_post(executors[i], i * 4, 4);
    }
    held_release(40);
    wait_for_timers(executors[0], 20);
    assert_int_equal(added_threads(), 0);
    threads_allow(true);
    WAIT_UNTIL(added_threads() == 10);
    for (unsigned i = 0; i < 10; i++) {
        executor_destroy(executors[i]);
    }
}

static void mark_run(struct task *task)
{
    task->run = NULL;
}

static void an_executor_ends_while_all_standbys_are_stuck(void **state)
{
    (void)state;
    struct executor *executors[5];
    threads_allow(false);
    for (unsigned i = 0; i < 5; i++) {
        executors[i] = executor_make(1);
        held_post(executors[i], i, i < 4 ? 1 : 0);
    }
    WAIT_UNTIL(begun_count == 4);
    struct task mark = { .run = mark_run };
    executor_post(executors[4], &mark);
    executor_destroy(executors[4]);
    assert_true(mark.run == NULL);
    held_release(4);
    for (unsigned i = 0; i < 4; i++) {
        executor_destroy(executors[i]);
    }
}

static struct executor *lowered_pool;

static void lowered_run(struct task *task)
{
    thread_priority_lower();
    held_post(lowered_pool, 0, 1);
    WAIT_UNTIL(begun_count == 1);
    (void)task;
}

static void a_new_thread_does_not_inherit_a_low_priority(void **state)
{
    (void)state;
    struct task lowered = { .run = lowered_run };
    lowered_pool = executor_make(2);
    executor_post(lowered_pool, &lowered);
    held_release(1);
    executor_destroy(lowered_pool);
    assert_int_equal(last_priority, getpriority(PRIO_PROCESS, 0));
}

static void a_database_without_threads_is_refused(void **state)
{
    (void)state;
    struct kv_factory *factory = kv_factory_rocksdb();
    struct kv *kv = NULL;
    threads_allow(false);
    assert_int_equal(factory->open(factory, "/dev/null/index", &(struct kv_options){ 0 }, &kv, NULL), ERRC_LIMIT);
}

static void on_found(void *data, int status, const struct addrinfo *found)
{
    assert_non_null(data);
    assert_true(status == 0 && found != NULL);
    ended_count++;
}

static struct executor *asker;

static void lookups_run(struct task *task)
{
    for (unsigned i = 0; i < 20; i++) {
        name_lookup_cancel(name_lookup_start(asker, "127.0.0.1", "1", on_found, NULL));
        (void)name_lookup_start(asker, "127.0.0.1", "1", on_found, task);
    }
}

/* The last case, because the resolver's pool stays. */
static void lookups_work_without_threads(void **state)
{
    (void)state;
    struct task lookups = { .run = lookups_run };
    asker = executor_make(1);
    threads_allow(false);
    executor_post(asker, &lookups);
    WAIT_UNTIL(ended_count == 20);
    executor_destroy(asker);
    threads_allow(true);
}

static int case_prepare(void **state)
{
    (void)state;
    threads_allow(true);
    assert_int_equal(thread_supply_start(0, PERIOD_MS, NULL), ERRC_OK);
    if (base_threads == 0) {
        base_threads = thread_supply_process_threads();
    }
    WAIT_UNTIL(added_threads() == 0 && thread_supply_short_count() == 0);
    begun_count = ended_count = 0;
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_pool_grows_and_shrinks, case_prepare),
        cmocka_unit_test_setup(pools_leave_room_under_a_known_limit, case_prepare),
        cmocka_unit_test_setup(a_stuck_pool_holds_up_no_other_and_grows_later, case_prepare),
        cmocka_unit_test_setup(executors_without_threads_run_tasks_and_timers, case_prepare),
        cmocka_unit_test_setup(an_executor_ends_while_all_standbys_are_stuck, case_prepare),
        cmocka_unit_test_setup(a_new_thread_does_not_inherit_a_low_priority, case_prepare),
        cmocka_unit_test_setup(a_database_without_threads_is_refused, case_prepare),
        cmocka_unit_test_setup(lookups_work_without_threads, case_prepare),
    };
    if (getuid() == 0 && setuid(NOBODY) != 0) {
        perror("cannot give up root");
        return 1;
    }
    (void)prctl(PR_SET_DUMPABLE, 1); /* the leak checker has to attach */
    (void)sem_init(&permits, 0, 0);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
