/* Worker threads that accounts share: no account takes every thread or every place, and waiting accounts take turns. */
#include "gateway/request/fair_lane.h"
#include "tests/lib/waiting.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>

#include <cmocka.h>

#define CALLS 8

struct test_call {
    struct fair_call call;
    atomic_bool is_held;
    atomic_uint turn; /* 1 for the call that began first; 0: not begun */
};

static atomic_uint turns;

static void call_run(struct fair_call *call)
{
    struct test_call *test = container_of(call, struct test_call, call);
    atomic_store(&test->turn, atomic_fetch_add(&turns, 1) + 1);
    WAIT_UNTIL(!atomic_load(&test->is_held));
}

static bool submit(struct fair_lane *lane, const char *account, struct test_call *call, unsigned places)
{
    call->call = (struct fair_call){ .run = call_run, .places = places };
    atomic_store(&call->is_held, true);
    return fair_lane_submit(lane, slice_str(account), &call->call);
}

static void release(struct test_call *calls, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        atomic_store(&calls[i].is_held, false);
    }
}

static struct fair_lane *lane_create(void)
{
    atomic_store(&turns, 0);
    return fair_lane_create(
        env_real(), &(struct fair_lane_config){ "test", .threads = 3, .account_threads = 2, .places = 3 * CALLS, .account_places = CALLS });
}

static void one_account_leaves_room_for_others(void **state)
{
    (void)state;
    static struct test_call greedy[CALLS], refused, other;
    struct fair_lane *lane = lane_create();
    for (size_t i = 0; i < CALLS; i++) {
        assert_true(submit(lane, "111111111111", &greedy[i], 1));
    }
    assert_false(submit(lane, "111111111111", &refused, 1));
    assert_false(submit(lane, "222222222222", &refused, CALLS + 1));
    WAIT_UNTIL(atomic_load(&turns) == 2);
    assert_true(submit(lane, "222222222222", &other, 1));
    WAIT_UNTIL(atomic_load(&other.turn) != 0);
    assert_int_equal(atomic_load(&other.turn), 3);
    release(greedy, CALLS);
    release(&other, 1);
    fair_lane_destroy(lane);
    assert_int_equal(atomic_load(&turns), CALLS + 1);
}

static void a_free_thread_serves_the_account_that_has_least(void **state)
{
    (void)state;
    static struct test_call first[CALLS], second[CALLS], late;
    struct fair_lane *lane = lane_create();
    for (size_t i = 0; i < CALLS; i++) {
        assert_true(submit(lane, "111111111111", &first[i], 1));
    }
    WAIT_UNTIL(atomic_load(&turns) == 2);
    for (size_t i = 0; i < CALLS; i++) {
        assert_true(submit(lane, "222222222222", &second[i], 1));
    }
    WAIT_UNTIL(atomic_load(&turns) == 3);
    assert_true(submit(lane, "", &late, 1));
    release(first, 1);
    WAIT_UNTIL(atomic_load(&late.turn) != 0);
    assert_int_equal(atomic_load(&late.turn), 4);
    release(first, CALLS);
    release(second, CALLS);
    release(&late, 1);
    fair_lane_destroy(lane);
    assert_int_equal(atomic_load(&turns), 2 * CALLS + 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_account_leaves_room_for_others),
        cmocka_unit_test(a_free_thread_serves_the_account_that_has_least),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
