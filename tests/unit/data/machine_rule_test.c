/* The durability rule in writes and repair, on the mocks of data_world. Disk i is on machine i % machines, and the first are primaries. */
#include "gateway/data/cluster_map_durability.h"
#include "tests/lib/data_world.h"
#include "upkeep/repair_worker.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define SMALL_BYTES 700000
#define LARGE_BYTES 20000000

static struct data_world world;
static struct written object;
static struct extent *const extent = &object.extents[0].extent;
static struct scheme class;
static unsigned machines;

static void run_for(uint64_t ms)
{
    (void)turn_env_run(&world.env, NULL, NULL, ms);
}

static void map_changed(void)
{
    world.meta_service.map_changes++;
    cluster_map_refresh(world.map, NULL, NULL);
    run_for(100);
}

static void world_open(unsigned machine_count, unsigned disks_each, unsigned zones, uint8_t k, uint8_t m)
{
    const struct data_config config = data_config_default();
    machines = machine_count;
    class = (struct scheme){ k, m };
    data_world_open(&world, machines * disks_each, &config);
    for (unsigned i = 0; i < machines * disks_each; i++) {
        world.meta_service.disks[i].node = (struct node_id){ { (uint8_t)(1 + i % machines) } };
        world.meta_service.disks[i].zone = slice_of(&"abc"[i % machines % zones], 1);
    }
    world.meta_service.groups[0].class_k = k;
    world.meta_service.groups[0].class_m = m;
    world.meta_service.groups[0].primary = (1U << (k + m)) - 1;
    map_changed();
}

static int world_close(void **state)
{
    (void)state;
    data_world_close(&world);
    return 0;
}

static void leader_says(unsigned machine, enum disk_state state, unsigned free_percent)
{
    for (unsigned i = machine; i < world.meta_service.disk_count; i += machines) {
        cluster_map_disk_state(world.map, fake_disk_id(i), (uint8_t)state, UINT64_C(100) << 30, (uint64_t)free_percent << 30);
    }
}

static void calls_end_with(unsigned machine, enum errc status, unsigned after_calls)
{
    for (unsigned i = machine; i < world.meta_service.disk_count; i += machines) {
        world.node.disks[i].fail = status;
        world.node.disks[i].fail_after = after_calls;
    }
}

static void machine_put(unsigned machine, enum meta_disk_state state, uint64_t primary)
{
    for (unsigned i = machine; i < world.meta_service.disk_count; i += machines) {
        world.meta_service.disks[i].state = (uint8_t)state;
    }
    world.meta_service.groups[0].primary = primary;
    map_changed();
}

static enum errc put(uint64_t bytes)
{
    world_write(&world, class.k, class.m, bytes, 1, &object);
    return object.status;
}

static void extent_expect(unsigned k, unsigned m, unsigned most_on_a_machine)
{
    unsigned held[FAKE_DISKS] = { 0 }, most = 0;
    uint64_t bytes = 0;
    assert_int_equal(object.status, ERRC_OK);
    assert_int_equal(extent->code.k, k);
    assert_int_equal(extent->code.m, m);
    assert_int_equal(extent->missing, 0);
    for (unsigned i = 0; i < k + m; i++) {
        most += ++held[extent->position[i] % machines] > most;
    }
    assert_int_equal(most, most_on_a_machine);
    assert_int_equal(world_read(&world, &object, 0, object.length, 1, &bytes), ERRC_OK);
}

static void on_stopped(void *data)
{
    *(bool *)data = true;
}

static void repair_run(bool rebalances)
{
    bool has_stopped = false;
    if (fake_meta_extent(&world.meta_service, extent->id) == NULL) {
        fake_meta_add(&world.meta_service, extent);
    }
    const struct repair_worker_config config = { .store = &world.store, .executor = &world.env.executor.executor };
    struct repair_worker *worker = repair_worker_start(&config);
    repair_worker_balance(worker, rebalances);
    run_for(60000);
    repair_worker_stop(worker, on_stopped, &has_stopped);
    run_for(1000);
    assert_true(has_stopped);
    *extent = *fake_meta_extent(&world.meta_service, extent->id);
}

static bool stays_narrow(void)
{
    struct group_site site;
    assert_true(cluster_map_site(world.map, extent->group, &site));
    return rebuild_stays_narrow(&site, extent);
}

/* ---- writes ---- */

static void a_write_narrows_then_waits_then_fails(void **state)
{
    (void)state;
    struct world_writer writer;
    world_open(3, 4, 1, 4, 2);
    leader_says(2, DISK_ABSENT, 50);
    (void)put(SMALL_BYTES);
    extent_expect(2, 2, 2);
    calls_end_with(1, ERRC_UNAVAILABLE, 0);
    assert_int_equal(put(SMALL_BYTES), ERRC_UNAVAILABLE);
    assert_int_equal(put(20000), ERRC_UNAVAILABLE);

    world_writer_open(&writer, &world, 4, 2, LARGE_BYTES, 1, &object);
    world_writer_pump(&writer);
    run_for(10000);
    assert_false(object.finished);
    calls_end_with(1, ERRC_OK, 0);
    assert_true(turn_env_run(&world.env, world_writer_finished, &writer, 10000));
    object_writer_keep(writer.writer);
    assert_int_equal(object.status, ERRC_OK);

    leader_says(1, DISK_FULL, 0);
    leader_says(2, DISK_FULL, 0);
    assert_int_equal(put(SMALL_BYTES), ERRC_NO_SPACE);
    cluster_map_set_rule(world.map, DURABILITY_DISK);
    (void)put(SMALL_BYTES);
    extent_expect(2, 2, 4);
}

/* Its last attempt can end with k shards, and the copies that should make those safe must not each begin to wait again. */
static void a_write_waits_for_a_second_machine_only_once(void **state)
{
    (void)state;
    world_open(3, 2, 1, 4, 2);
    leader_says(2, DISK_ABSENT, 50);
    calls_end_with(1, ERRC_UNAVAILABLE, 0);
    const uint64_t sizes[] = { SMALL_BYTES, LARGE_BYTES };
    for (unsigned i = 0; i < 2; i++) {
        const uint64_t started_ns = world.env.now_ns;
        assert_int_equal(put(sizes[i]), ERRC_UNAVAILABLE);
        assert_in_range((world.env.now_ns - started_ns) / 1000000, 20000, 25000);
    }
}

static void disks_marked_as_failed_bring_no_exemption(void **state)
{
    (void)state;
    world_open(3, 4, 1, 4, 2);
    machine_put(2, META_DISK_OUT, 0333);
    (void)put(SMALL_BYTES);
    extent_expect(2, 2, 2);
    leader_says(1, DISK_ABSENT, 50);
    assert_int_equal(put(SMALL_BYTES), ERRC_UNAVAILABLE);
    machine_put(2, META_DISK_REMOVED, 0333);
    (void)put(SMALL_BYTES);
    extent_expect(2, 2, 4);
}

static void one_node_of_two_writes_only_on_the_leaders_word(void **state)
{
    (void)state;
    world_open(2, 2, 1, 2, 2);
    calls_end_with(1, ERRC_UNAVAILABLE, 0);
    assert_int_equal(put(SMALL_BYTES), ERRC_UNAVAILABLE);
    leader_says(1, DISK_ABSENT, 50);
    (void)put(SMALL_BYTES);
    extent_expect(1, 1, 2);
    world.writes_are_moves = true;
    assert_int_equal(put(SMALL_BYTES), ERRC_UNAVAILABLE);
}

static void an_exemption_that_ends_during_an_upload_does_not_count(void **state)
{
    (void)state;
    struct world_writer writer;
    world_open(2, 2, 1, 2, 2);
    leader_says(1, DISK_ABSENT, 50);
    world_writer_open(&writer, &world, 2, 2, EXTENT_BYTES_MAX + SMALL_BYTES, 1, &object);
    writer.length--; /* holds back the last byte */
    writer.holds_finish = true;
    world_writer_pump(&writer);
    run_for(2000);
    assert_int_equal(fake_node_shards(&world.node), 2);
    leader_says(1, DISK_ONLINE, 50);
    writer.length++;
    writer.holds_finish = false;
    world_writer_pump(&writer);
    assert_true(turn_env_run(&world.env, world_writer_finished, &writer, 10000));
    object_writer_keep(writer.writer);
    extent_expect(2, 2, 2);
    assert_int_equal(fake_node_shards(&world.node), 8);
}

static void zones_narrow_a_write_but_never_refuse_it(void **state)
{
    (void)state;
    world_open(6, 2, 3, 4, 2);
    leader_says(0, DISK_ABSENT, 50);
    leader_says(3, DISK_ABSENT, 50);
    (void)put(SMALL_BYTES);
    extent_expect(2, 2, 1);
    leader_says(1, DISK_ABSENT, 50);
    leader_says(4, DISK_ABSENT, 50);
    (void)put(SMALL_BYTES);
    extent_expect(2, 2, 2);
}

static void an_upload_that_loses_a_machine_is_copied(void **state)
{
    (void)state;
    struct slice footer;
    world_open(3, 2, 1, 4, 2);
    world.with_md5 = true;
    calls_end_with(2, ERRC_UNAVAILABLE, 7);
    (void)put(LARGE_BYTES);
    assert_true(world.node.reads > 0);
    extent_expect(2, 2, 2);
    assert_int_equal(fake_node_shards(&world.node), 4);
    assert_true(fake_node_has(&world.node, extent->id, 0, &footer) && slice_equal_str(footer, "footer"));
}

static void a_second_loss_at_any_step_of_the_copy_leaves_nothing_unsafe(void **state)
{
    unsigned refused = 0;
    for (unsigned calls = 0; calls < 24; calls++) {
        world_open(3, 2, 1, 4, 2);
        calls_end_with(2, ERRC_UNAVAILABLE, 4);
        calls_end_with(1, ERRC_UNAVAILABLE, calls);
        if (put(5000000) == ERRC_OK) {
            calls_end_with(1, ERRC_OK, 0);
            calls_end_with(0, ERRC_UNAVAILABLE, 0);
            uint64_t bytes = 0;
            assert_int_equal(world_read(&world, &object, 0, object.length, 1, &bytes), ERRC_OK);
        } else {
            run_for(1000);
            assert_true(list_empty(&world.node.disks[0].shards) && list_empty(&world.node.disks[3].shards));
            refused++;
        }
        (void)world_close(state);
    }
    assert_in_range(refused, 8, 23);
}

/* Reads of 4+2 and writes of 3+2 come in pieces of different sizes, so a copy holds some of one while it waits for the other. */
static void many_copies_share_little_memory(void **state)
{
    (void)state;
    enum { UPLOADS = 20, BYTES = 7000000, FIRST_BYTES = 4 << 20 };
    static struct world_writer writers[UPLOADS];
    static struct written results[UPLOADS];
    world_open(3, 2, 1, 4, 2);
    world.store.write_budget.limit_bytes = world.store.read_budget.limit_bytes = 4U << 20;
    for (unsigned i = 0; i < UPLOADS; i++) {
        world_writer_open(&writers[i], &world, 4, 2, BYTES, i, &results[i]);
        writers[i].length = FIRST_BYTES;
        writers[i].holds_finish = true;
        world_writer_pump(&writers[i]);
    }
    run_for(1000);
    world.node.disks[5].fail = ERRC_IO;
    for (unsigned i = 0; i < UPLOADS; i++) {
        writers[i].length = BYTES;
        writers[i].holds_finish = false;
        world_writer_pump(&writers[i]);
    }
    for (unsigned i = 0; i < UPLOADS; i++) {
        assert_true(turn_env_run(&world.env, world_writer_finished, &writers[i], 60000));
        object_writer_keep(writers[i].writer);
        assert_int_equal(results[i].status, ERRC_OK);
        assert_int_equal(results[i].extents[0].extent.code.k, 3);
    }
}

/* ---- repair ---- */

static void a_narrow_extent_is_widened_only_safely(void **state)
{
    (void)state;
    world_open(3, 4, 1, 4, 2);
    leader_says(2, DISK_ABSENT, 50);
    (void)put(SMALL_BYTES);
    repair_run(true);
    extent_expect(2, 2, 2);
    assert_false(stays_narrow());
    leader_says(2, DISK_FULL, 0);
    assert_true(stays_narrow());

    const unsigned drained = extent->position[0];
    world.meta_service.disks[drained].state = META_DISK_DRAINING;
    map_changed();
    repair_run(true);
    extent_expect(2, 2, 2);
    assert_int_not_equal(extent->position[0], drained);

    leader_says(2, DISK_ONLINE, 50);
    repair_run(true);
    extent_expect(4, 2, 2);
}

static void crowded_put(enum disk_state third_machine)
{
    world_open(3, 4, 1, 4, 2);
    leader_says(2, third_machine, 0);
    cluster_map_set_rule(world.map, DURABILITY_DISK);
    (void)put(SMALL_BYTES);
    cluster_map_set_rule(world.map, DURABILITY_NODE);
    extent_expect(4, 2, 3);
}

static void a_crowded_extent_waits_for_its_machine_and_moves_without_rebalancing(void **state)
{
    (void)state;
    crowded_put(DISK_ABSENT);
    repair_run(false);
    extent_expect(4, 2, 3);
    leader_says(2, DISK_ONLINE, 50);
    repair_run(false);
    extent_expect(4, 2, 2);
}

static void a_crowded_extent_is_narrowed_if_there_is_room(void **state)
{
    (void)state;
    crowded_put(DISK_FULL);
    leader_says(0, DISK_ONLINE, 10);
    repair_run(true);
    extent_expect(4, 2, 3);
    leader_says(0, DISK_ONLINE, 20);
    repair_run(true);
    extent_expect(2, 2, 2);
    assert_int_equal(fake_node_shards(&world.node), 4);
}

static void an_extent_that_waits_for_a_machine_is_not_rebalanced(void **state)
{
    (void)state;
    world_open(3, 4, 1, 4, 2);
    (void)put(SMALL_BYTES);
    const struct extent written = *extent;
    machine_put(0, META_DISK_IN, 0176);
    leader_says(2, DISK_ABSENT, 50);
    repair_run(true);
    assert_memory_equal(extent->position, written.position, sizeof(written.position));
    leader_says(2, DISK_ONLINE, 50);
    repair_run(true);
    assert_memory_not_equal(extent->position, written.position, sizeof(written.position));
    extent_expect(4, 2, 2);
}

static void only_a_drain_may_crowd_an_extent(void **state)
{
    (void)state;
    world_open(3, 4, 1, 4, 2);
    (void)put(SMALL_BYTES);
    leader_says(2, DISK_FULL, 0);
    machine_put(2, META_DISK_IN, 0333);
    repair_run(true);
    extent_expect(4, 2, 2);
    machine_put(2, META_DISK_DRAINING, 0333);
    repair_run(true);
    extent_expect(4, 2, 3);
}

static void a_narrow_extent_does_not_block_a_drain(void **state)
{
    (void)state;
    world_open(2, 6, 1, 4, 2);
    for (unsigned disk = 4; disk < 12; disk++) {
        cluster_map_disk_state(world.map, fake_disk_id(disk), DISK_ABSENT, 0, 0);
    }
    (void)put(SMALL_BYTES);
    leader_says(0, DISK_ONLINE, 50);
    leader_says(1, DISK_ONLINE, 50);
    repair_run(true);
    extent_expect(2, 2, 2);
    machine_put(1, META_DISK_DRAINING, 0x555);
    repair_run(true);
    extent_expect(4, 2, 6);
}

static void a_drain_narrows_onto_the_last_space(void **state)
{
    (void)state;
    world_open(4, 4, 1, 4, 2);
    leader_says(3, DISK_FULL, 0);
    (void)put(SMALL_BYTES);
    leader_says(0, DISK_ONLINE, 10);
    leader_says(1, DISK_ONLINE, 10);
    machine_put(2, META_DISK_DRAINING, 0xbb);
    repair_run(true);
    extent_expect(2, 2, 2);
}

static void zones_that_the_class_cannot_survive_keep_nothing_narrow(void **state)
{
    (void)state;
    world_open(3, 2, 2, 4, 2);
    leader_says(2, DISK_ABSENT, 50);
    (void)put(SMALL_BYTES);
    leader_says(2, DISK_ONLINE, 50);
    repair_run(true);
    extent_expect(4, 2, 2);
}

/* 3+2 and 4+2 have the same number and size of cells at this length. */
static void a_read_refuses_shards_of_another_scheme(void **state)
{
    (void)state;
    uint64_t bytes = 0;
    world_open(3, 2, 1, 4, 2);
    (void)put(SMALL_BYTES);
    extent->code.k = 3;
    assert_true(fake_node_drop(&world.node, extent->id, 0));
    assert_int_equal(world_read(&world, &object, 0, 1000, 1, &bytes), ERRC_CORRUPT);
    assert_int_equal(bytes, 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, world_close)
    const struct CMUnitTest tests[] = {
        TEST(a_write_narrows_then_waits_then_fails),
        TEST(a_write_waits_for_a_second_machine_only_once),
        TEST(disks_marked_as_failed_bring_no_exemption),
        TEST(one_node_of_two_writes_only_on_the_leaders_word),
        TEST(an_exemption_that_ends_during_an_upload_does_not_count),
        TEST(zones_narrow_a_write_but_never_refuse_it),
        TEST(an_upload_that_loses_a_machine_is_copied),
        cmocka_unit_test(a_second_loss_at_any_step_of_the_copy_leaves_nothing_unsafe),
        TEST(a_narrow_extent_is_widened_only_safely),
        TEST(a_crowded_extent_waits_for_its_machine_and_moves_without_rebalancing),
        TEST(a_crowded_extent_is_narrowed_if_there_is_room),
        TEST(an_extent_that_waits_for_a_machine_is_not_rebalanced),
        TEST(only_a_drain_may_crowd_an_extent),
        TEST(a_read_refuses_shards_of_another_scheme),
        TEST(a_narrow_extent_does_not_block_a_drain),
        TEST(a_drain_narrows_onto_the_last_space),
        TEST(zones_that_the_class_cannot_survive_keep_nothing_narrow),
        TEST(many_copies_share_little_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
