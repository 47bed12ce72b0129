/* Goal: the orphan sweep asks each disk about each closed session once, and never about another. Metadata and disks are mocks. */
#include "tests/lib/data_world.h"
#include "tests/lib/machine_fixture.h"
#include "upkeep/orphan_sweep.h"
#include "upkeep/swept_sessions.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define CLOSED_FIRST 5000
#define CLOSED_COUNT 900
#define DISKS        6

static struct data_world world;
static struct orphan_sweep *sweep;

static bool always(void *data)
{
    (void)data;
    return true;
}

static void on_stopped(void *data)
{
    (void)data;
    sweep = NULL;
}

static void sweep_start(bool only_leftovers)
{
    sweep = orphan_sweep_start(&(struct orphan_sweep_config){ .store = &world.store,
                                                              .executor = &world.env.executor.executor,
                                                              .stores_marks = only_leftovers ? NULL : always,
                                                              .only_leftovers = only_leftovers,
                                                              .interval_ms = 100 });
}

/* Runs several passes, and returns how many calls the first disk got. */
static unsigned passes_run(void)
{
    const unsigned before = world.node.disks[0].calls;
    (void)turn_env_run(&world.env, NULL, NULL, 5000);
    return world.node.disks[0].calls - before;
}

static void sweep_stop(void)
{
    orphan_sweep_stop(sweep, on_stopped, NULL);
    (void)passes_run();
    assert_null(sweep);
}

static void closed_add(uint64_t first, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        world.meta_service.sessions[world.meta_service.session_count++] = (struct meta_session){ .id = first + i, .node = { { 2 } } };
    }
}

static int setup(void **state)
{
    (void)state;
    const struct data_config config = data_config_default();
    data_world_open(&world, DISKS, &config);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    sweep_stop();
    data_world_close(&world);
    return 0;
}

static void marks_outlive_the_process(void **state)
{
    (void)state;
    closed_add(CLOSED_FIRST, CLOSED_COUNT);
    sweep_start(false);
    assert_int_equal(passes_run(), 2); /* the open shards, and the committed ones */
    sweep_stop();
    sweep_start(false);
    assert_int_equal(passes_run(), 0);
    orphan_sweep_revisit(sweep, CLOSED_FIRST + 7);
    assert_int_equal(passes_run(), 2);
    orphan_sweep_again(sweep);
    assert_int_equal(passes_run(), 2);
}

static void only_an_offline_disk_is_asked_again(void **state)
{
    (void)state;
    closed_add(CLOSED_FIRST, CLOSED_COUNT);
    world.node.disks[1].fail = ERRC_UNAVAILABLE;
    sweep_start(false);
    assert_int_equal(passes_run(), 2);
    assert_int_equal(world.meta_service.swept_bytes, 0);
    world.node.disks[1].fail = ERRC_OK;
    assert_int_equal(passes_run(), 0);
    assert_true(world.meta_service.swept_bytes > 0);
}

static void a_gateway_leaves_other_sessions_to_the_leader(void **state)
{
    (void)state;
    closed_add(CLOSED_FIRST, CLOSED_COUNT);
    sweep_start(true);
    assert_int_equal(passes_run(), 0);
}

static void a_session_between_closed_ones_keeps_its_shards(void **state)
{
    static struct written object;
    struct fake_meta *meta = &world.meta_service;
    (void)state;
    world_write(&world, 4, 2, 200000, 6, &object);
    const struct meta_session own = meta->sessions[--meta->session_count];
    assert_true(own.id > 1);
    closed_add(own.id - 1, 1);
    meta->sessions[meta->session_count++] = own;
    closed_add(own.id + 1, 1);
    sweep_start(false);
    assert_true(passes_run() > 0);
    assert_int_equal(fake_node_shards(&world.node), DISKS);
}

static void marks_agree_with_a_bit_set(void **state)
{
    struct swept_sessions swept = { .count = 0 };
    uint64_t bits = 0;
    uint64_t seed = 5;
    (void)state;
    for (unsigned step = 0; step < 3000; step++) {
        const uint64_t first = fixture_random(&seed) % 55;
        const struct session_range range = { first, first + 1 + fixture_random(&seed) % 8 };
        const uint64_t mask = (UINT64_C(1) << range.end) - (UINT64_C(1) << first);
        struct enc value = ENC_INIT;
        (step % 2 == 0 ? swept_sessions_add : swept_sessions_remove)(&swept, range);
        bits = step % 2 == 0 ? bits | mask : bits & ~mask;
        swept_sessions_encode(&value, &swept);
        swept_sessions_decode(&swept, enc_slice(&value));
        enc_free(&value);
        for (unsigned i = 0; i < 64; i++) {
            assert_int_equal(swept_sessions_skip(&swept, i), i + (unsigned)__builtin_ctzll(~(bits >> i)));
        }
    }
    swept_sessions_free(&swept);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(marks_outlive_the_process, setup, teardown),
        cmocka_unit_test_setup_teardown(only_an_offline_disk_is_asked_again, setup, teardown),
        cmocka_unit_test_setup_teardown(a_gateway_leaves_other_sessions_to_the_leader, setup, teardown),
        cmocka_unit_test_setup_teardown(a_session_between_closed_ones_keeps_its_shards, setup, teardown),
        cmocka_unit_test(marks_agree_with_a_bit_set),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
