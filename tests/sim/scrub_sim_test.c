/*
 * Goal: each pass of the scrub ends within the period, without hurrying more than it must, and a late one says so. The next begins
 * one period after it began.
 *
 * Method: one disk on a simulated machine. The scrub's lowest rate is one byte a second, so the period alone sets the pace.
 */
#include "storage-node/superblock.h"
#include "tests/lib/node_client.h"
#include "tests/sim/lib/env_sim.h"
#include "tests/sim/lib/kv_sim.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define DIR_PATH  "/disk"
#define PERIOD_MS UINT64_C(2000000)
#define SHARDS    200

static struct env_sim *sim;
static struct kv_sim_factory factory;
static struct node_client client;
static uint64_t began_ms, next_id;

static void sim_wait(struct node_client *waiting, atomic_bool *flag)
{
    (void)waiting;
    env_sim_run_until(sim, flag);
}

static void start(void)
{
    struct env *env = env_sim_env(sim);
    kv_sim_factory_init(&factory, env, 1000000);
    client.home = env->vt->executor_create(env, "home", 1);
    const struct node_disk_config disk = { client.disk, DIR_PATH, { .segment_bytes = 64u << 10, .scrub_period_ms = PERIOD_MS } };
    const struct node_config config = { env, &factory.factory, client.home, client.cluster, node_client_callbacks(&client), 1, &disk };
    atomic_store(&client.state, 0);
    assert_int_equal(node_open(&config, &client.node, NULL), ERRC_OK);
    assert_int_equal(node_client_wait_state(&client), DISK_ONLINE);
}

static void stop(void)
{
    node_client_close(&client);
    executor_destroy(client.home);
}

static void scrub_start(void)
{
    assert_int_equal(node_scrub_start(client.node, client.disk, 1), ERRC_OK);
}

static void put(void)
{
    const struct test_shard shard = { .id = next_id++, .bytes = 1000, .cell_bytes = 4096 };
    assert_int_equal(node_client_put(&client, &shard), ERRC_OK);
}

static struct node_scrub_view view(void)
{
    struct node_scrub_view found;
    assert_int_equal(node_scrub_view(client.node, client.disk, &found), ERRC_OK);
    return found;
}

static int setup(void **state)
{
    (void)state;
    sim = env_sim_create(1, 64u << 20);
    struct env *env = env_sim_env(sim);
    client = (struct node_client){ .cluster = { { 1 } }, .disk = { { 2 } }, .wait = sim_wait };
    struct superblock superblock = { .cluster = client.cluster, .disk = client.disk };
    assert_int_equal(env->vt->mkdir(env, DIR_PATH, NULL), ERRC_OK);
    assert_int_equal(env->vt->fsync_dir(env, "/", NULL), ERRC_OK);
    assert_int_equal(superblock_write(env, DIR_PATH, &superblock, NULL), ERRC_OK);
    start();
    for (next_id = 1; next_id <= SHARDS;) {
        put();
    }
    began_ms = env_wall_ms(env);
    scrub_start();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    stop();
    env_sim_destroy(sim);
    return 0;
}

static void pass_ends_in_time(uint64_t since_ms)
{
    while (view().pass_wall_ms <= since_ms) {
        assert_int_equal(view().overdue_s, 0);
        env_sim_run_ms(sim, 1000);
    }
    assert_in_range(view().pass_wall_ms - since_ms, PERIOD_MS / 2, PERIOD_MS);
}

static void passes_are_spread_over_the_period(void **state)
{
    (void)state;
    env_sim_run_ms(sim, PERIOD_MS * 4 / 10);
    assert_in_range(view().shards, SHARDS * 4 / 10, SHARDS * 6 / 10);
    pass_ends_in_time(began_ms);
    pass_ends_in_time(began_ms + PERIOD_MS);
}

static void run_until_pass_ends(void)
{
    do {
        env_sim_run_ms(sim, 1000);
    } while (view().next_wall_ms == 0);
}

/* Ends the pass that setup() has begun within seconds. */
static void pass_hurry(void)
{
    assert_int_equal(node_scrub_start(client.node, client.disk, 8u << 20), ERRC_OK);
    run_until_pass_ends();
}

/* Runs at the lowest rate until a pass is under way, and returns how long that took. */
static uint64_t rest_measure_ms(void)
{
    const uint64_t from_ns = env_now_ns(env_sim_env(sim));
    scrub_start();
    do {
        assert_int_equal(view().overdue_s, 0);
        env_sim_run_ms(sim, 1000);
    } while (view().next_wall_ms != 0);
    return (env_now_ns(env_sim_env(sim)) - from_ns) / 1000000;
}

static void power_cut(void)
{
    struct env_sim *clone = env_sim_crash_clone(sim, 2);
    stop();
    env_sim_destroy(sim);
    sim = clone;
    start();
}

static void a_pass_begins_one_period_after_the_last_began(void **state)
{
    (void)state;
    run_until_pass_ends();
    assert_in_range(view().next_wall_ms - began_ms, PERIOD_MS, PERIOD_MS + 1000);
    (void)rest_measure_ms();
    assert_in_range(env_wall_ms(env_sim_env(sim)) - began_ms, PERIOD_MS, PERIOD_MS + 3000);
}

static void restarts_and_power_cuts_do_not_end_the_rest(void **state)
{
    (void)state;
    pass_hurry();
    env_sim_run_ms(sim, 1000);
    const uint64_t next_ms = view().next_wall_ms;
    power_cut();
    assert_int_equal(view().next_wall_ms, next_ms);
    stop();
    env_sim_machine_wall(env_sim_env(sim), PERIOD_MS / 2);
    start();
    assert_in_range(rest_measure_ms(), PERIOD_MS * 4 / 10, PERIOD_MS / 2);
}

static void setting_the_clock_neither_begins_nor_delays_a_pass(void **state)
{
    (void)state;
    static const int64_t shifts_ms[] = { 100 * (int64_t)PERIOD_MS, -100 * (int64_t)PERIOD_MS };
    for (size_t i = 0; i < sizeof(shifts_ms) / sizeof(shifts_ms[0]); i++) {
        pass_hurry();
        env_sim_machine_wall(env_sim_env(sim), shifts_ms[i]);
        assert_in_range(view().next_wall_ms - env_wall_ms(env_sim_env(sim)), PERIOD_MS * 9 / 10, PERIOD_MS);
        assert_in_range(rest_measure_ms(), PERIOD_MS * 9 / 10, PERIOD_MS + 2000);
    }
}

static void a_start_with_a_wrong_clock_costs_one_pass(void **state)
{
    (void)state;
    static const int64_t shifts_ms[] = { 100 * (int64_t)PERIOD_MS, -100 * (int64_t)PERIOD_MS };
    for (size_t i = 0; i < sizeof(shifts_ms) / sizeof(shifts_ms[0]); i++) {
        pass_hurry();
        stop();
        env_sim_machine_wall(env_sim_env(sim), shifts_ms[i]);
        start();
        scrub_start();
        env_sim_run_ms(sim, 1000);
        assert_int_equal(view().next_wall_ms, 0);
        assert_int_equal(view().overdue_s, 0);
    }
    pass_hurry();
    assert_in_range(rest_measure_ms(), PERIOD_MS * 9 / 10, PERIOD_MS + 2000);
}

static void a_request_ends_the_rest_and_begins_a_period(void **state)
{
    (void)state;
    pass_hurry();
    env_sim_run_ms(sim, PERIOD_MS / 2);
    const uint64_t asked_ms = env_wall_ms(env_sim_env(sim));
    assert_int_equal(node_scrub_again(client.node, client.disk), ERRC_OK);
    run_until_pass_ends();
    assert_in_range(view().pass_wall_ms, asked_ms, asked_ms + 10000);
    assert_in_range(view().next_wall_ms - asked_ms, PERIOD_MS, PERIOD_MS + 1000);
}

static void downtime_is_made_up_for(void **state)
{
    (void)state;
    env_sim_run_ms(sim, PERIOD_MS / 5);
    const struct node_scrub_view before = view();
    stop();
    env_sim_machine_wall(env_sim_env(sim), PERIOD_MS / 2);
    start();
    assert_int_equal(view().shards, before.shards);
    assert_int_equal(view().due_wall_ms, before.due_wall_ms);
    scrub_start();
    pass_ends_in_time(began_ms);
}

static void a_power_cut_loses_minutes_of_progress(void **state)
{
    (void)state;
    env_sim_run_ms(sim, PERIOD_MS * 4 / 10);
    const struct node_scrub_view before = view();
    power_cut();
    assert_in_range(view().shards, before.shards / 2, before.shards);
    assert_int_equal(view().due_wall_ms, before.due_wall_ms);
}

/* New shards appear ahead of the cursor faster than it moves at first, and old ones go behind it. */
static void writers_do_not_delay_it(void **state)
{
    (void)state;
    for (uint64_t oldest = 1; view().pass_wall_ms == 0; oldest++) {
        env_sim_run_ms(sim, 20000);
        assert_int_equal(view().overdue_s, 0);
        assert_int_equal(node_client_free(&client, &oldest, 1), ERRC_OK);
        for (unsigned i = 0; i < 10; i++) {
            put();
        }
    }
}

static uint64_t shards_checked_in_a_minute(bool with_writer)
{
    const uint64_t before = view().shards, end_ms = env_wall_ms(env_sim_env(sim)) + 60000;
    while (env_wall_ms(env_sim_env(sim)) < end_ms) {
        env_sim_run_ms(sim, 100); /* or until the next timer */
        for (unsigned i = 0; with_writer && i < 5; i++) {
            put();
        }
    }
    return view().shards - before;
}

static void it_gives_way_to_clients_and_resumes(void **state)
{
    (void)state;
    assert_int_equal(node_scrub_start(client.node, client.disk, 128u << 10), ERRC_OK); /* two shards a second */
    assert_in_range(shards_checked_in_a_minute(true), 6, 30);
    assert_in_range(shards_checked_in_a_minute(false), 90, 130);
}

static void a_late_pass_says_so_until_it_ends(void **state)
{
    (void)state;
    env_sim_run_ms(sim, 1000);
    assert_int_equal(node_scrub_start(client.node, client.disk, 0), ERRC_OK);
    env_sim_run_ms(sim, PERIOD_MS + 100000);
    assert_int_equal(node_scrub_again(client.node, client.disk), ERRC_OK);
    env_sim_run_ms(sim, 1000);
    assert_in_range(view().overdue_s, 100, 105);
    scrub_start();
    env_sim_run_ms(sim, 1000);
    assert_true(view().pass_wall_ms > 0);
    assert_int_equal(view().overdue_s, 0);
}

/* After a flush that fails, RocksDB refuses the next write, and that would fence a disk that can still be read. */
static void it_flushes_nothing_on_a_disk_that_others_have_filled(void **state)
{
    (void)state;
    struct env *env = env_sim_env(sim);
    struct env_file *file = NULL;
    struct env_space space;
    assert_int_equal(env->vt->open(env, "/filler", ENV_OPEN_CREATE, &file, NULL), ERRC_OK);
    assert_int_equal(env->vt->space(env, DIR_PATH, &space, NULL), ERRC_OK);
    assert_int_equal(env->vt->fallocate(env, file, 0, space.free_bytes, NULL), ERRC_OK);
    env->vt->close(env, file);
    factory.full_flushes = 1;
    pass_ends_in_time(began_ms);
    assert_int_equal(factory.full_flushes, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(passes_are_spread_over_the_period, setup, teardown),
        cmocka_unit_test_setup_teardown(a_pass_begins_one_period_after_the_last_began, setup, teardown),
        cmocka_unit_test_setup_teardown(restarts_and_power_cuts_do_not_end_the_rest, setup, teardown),
        cmocka_unit_test_setup_teardown(setting_the_clock_neither_begins_nor_delays_a_pass, setup, teardown),
        cmocka_unit_test_setup_teardown(a_start_with_a_wrong_clock_costs_one_pass, setup, teardown),
        cmocka_unit_test_setup_teardown(a_request_ends_the_rest_and_begins_a_period, setup, teardown),
        cmocka_unit_test_setup_teardown(downtime_is_made_up_for, setup, teardown),
        cmocka_unit_test_setup_teardown(a_power_cut_loses_minutes_of_progress, setup, teardown),
        cmocka_unit_test_setup_teardown(writers_do_not_delay_it, setup, teardown),
        cmocka_unit_test_setup_teardown(it_gives_way_to_clients_and_resumes, setup, teardown),
        cmocka_unit_test_setup_teardown(a_late_pass_says_so_until_it_ends, setup, teardown),
        cmocka_unit_test_setup_teardown(it_flushes_nothing_on_a_disk_that_others_have_filled, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
