/*
 * layout_growth_test - large clusters get enough groups, and stay balanced in bytes while they are upgraded, grow and lose nodes.
 * Method: the planner and the writers' weights over a model of the bytes in each group (tests/lib/layout_world.h).
 *
 *   LAYOUT_NODES=n  the cluster that grows node by node ends with so many nodes, a multiple of 3 (24)
 */
#include "common/base/cluster_size.h"
#include "common/base/medium.h"
#include "common/base/mem.h"
#include "tests/lib/layout_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define DISK_BYTES LAYOUT_WORLD_DISK_BYTES

static const struct layout_class narrow = { .k = 4, .m = 2 };
static const struct layout_class wide = { .k = 8, .m = 4 };

static void world_begin(struct layout_world *world, unsigned nodes, unsigned disks_each)
{
    layout_world_nodes_add(world, nodes, disks_each, DISK_BYTES);
    layout_world_plan(world);
}

/* The domain rules hold, every disk has its share, and another plan changes nothing. */
static void settled_check(struct layout_world *world)
{
    const struct layout_input input = layout_world_input(world);
    struct layout_score *scores = layout_scores(&input, &world->groups);
    for (unsigned i = 0; i < world->groups.count; i++) {
        assert_int_equal(scores[i].falls_short, 0);
    }
    mem_free(scores);
    layout_world_plan(world);
    assert_int_equal(world->report.over + world->report.under, 0);
    assert_int_equal(world->report.groups_new + world->report.groups_changed, 0);
}

static void fills_evenly_check(struct layout_world *world)
{
    layout_world_write(world, 0.9);
    const struct layout_fill fill = layout_world_fill(world);
    print_message("%u disks at %u+%u are %.1f%% to %.1f%% full\n", world->disk_count, world->class.k, world->class.m, 100 * fill.least,
                  100 * fill.most);
    assert_true(fill.most - fill.least <= 0.05);
}

/* Returns the bytes that moved, in percent of the new node's share of all data. */
static unsigned node_join(struct layout_world *world, unsigned disks)
{
    layout_world_nodes_add(world, 1, disks, DISK_BYTES);
    layout_world_plan(world);
    return (unsigned)(100 * world->moved_bytes / (layout_world_fill(world).mean * (double)DISK_BYTES * disks));
}

static void growth_check(struct layout_class class, unsigned zones, unsigned nodes)
{
    struct layout_world world = { .class = class, .level = LEVEL_LARGE, .zones = zones };
    world_begin(&world, 12, 4);
    while (world.node_count < nodes) {
        layout_world_write(&world, 0.6);
        assert_true(world.node_count % zones != 0 || layout_world_fill(&world).most <= 0.7); /* a smaller zone has to be fuller */
        assert_in_range(node_join(&world, 4), 75, 120);
        assert_int_equal(world.report.primaries / world.disk_count, layout_disk_groups(class));
    }
    settled_check(&world);
    fills_evenly_check(&world);
    layout_world_done(&world);
}

static void a_cluster_grows_node_by_node(void **state)
{
    const char *nodes = getenv("LAYOUT_NODES");
    const unsigned count = nodes != NULL ? (unsigned)strtoul(nodes, NULL, 10) : 24;
    (void)state;
    growth_check(narrow, 1, count);
    growth_check(narrow, 3, count);
    growth_check(wide, 1, count);
}

static void disks_of_three_sizes_fill_evenly(void **state)
{
    struct layout_world world = { .class = narrow, .level = LEVEL_LARGE };
    (void)state;
    layout_world_nodes_add(&world, 10, 4, DISK_BYTES / 5 * 2);
    layout_world_nodes_add(&world, 10, 4, DISK_BYTES / 5 * 3);
    world_begin(&world, 10, 4);
    fills_evenly_check(&world);
    layout_world_done(&world);
}

static void an_upgrade_adds_groups_and_moves_nothing(void **state)
{
    (void)state;
    for (unsigned shape = 0; shape < 12; shape++) {
        struct layout_world world = { .class = shape % 2 == 0 ? narrow : wide, .level = LEVEL_LARGE - 1, .zones = 1 + shape % 3 };
        world_begin(&world, 5 + 2 * shape, SMALL_CLUSTER_DISKS_MAX / (5 + 2 * shape));
        assert_int_equal(world.groups.count, 96);
        world.level = LEVEL_LARGE;
        layout_world_plan(&world);
        assert_int_equal(world.report.groups_changed, 0);
        assert_int_equal(world.report.primaries / world.disk_count, layout_disk_groups(world.class));
        settled_check(&world);
        layout_world_done(&world);
    }
}

/* The last node is primary in fewer groups than the others, and the few groups that are lacking could not make up for that. */
static void groups_wait_if_adding_them_would_move_data(void **state)
{
    struct layout_world world = { .class = narrow, .level = LEVEL_LARGE - 1 };
    (void)state;
    world_begin(&world, 6, 12);
    world_begin(&world, 1, 12);
    world.level = LEVEL_LARGE;
    layout_world_plan(&world);
    assert_int_equal(world.report.groups_new + world.report.groups_changed, 0);
    world_begin(&world, 1, 12);
    assert_int_equal(world.report.primaries, 8 * world.disk_count);
    layout_world_done(&world);
}

static void groups_wait_for_a_node_in_maintenance(void **state)
{
    struct layout_world world = { .class = narrow, .level = LEVEL_LARGE - 1 };
    (void)state;
    world_begin(&world, 12, 16);
    world.level = LEVEL_LARGE;
    layout_world_node_set(&world, 0, LAYOUT_KEEPS);
    layout_world_plan(&world);
    assert_int_equal(world.report.groups_new + world.report.groups_changed, 0);
    layout_world_node_set(&world, 0, LAYOUT_TAKES);
    layout_world_plan(&world);
    assert_int_equal(world.report.groups_changed, 0);
    assert_int_equal(world.report.primaries, 8 * world.disk_count);
    layout_world_done(&world);
}

/* Every group survives the loss of any domain, and another plan moves nothing. */
static void tolerance_check(struct layout_world *world)
{
    layout_world_plan(world);
    const struct layout_input input = layout_world_input(world);
    struct layout_score *scores = layout_scores(&input, &world->groups);
    for (unsigned i = 0; i < world->groups.count; i++) {
        assert_int_equal(scores[i].exposed, 0);
    }
    mem_free(scores);
    layout_world_plan(world);
    assert_int_equal(world->report.moved, 0);
}

/* Six nodes call for one shard on each, but one of them cannot take any yet. Its shard must not go to another zone. */
static void a_node_that_is_away_does_not_weaken_groups(void **state)
{
    struct layout_world world = { .class = narrow, .level = LEVEL_LARGE, .zones = 3 };
    (void)state;
    world_begin(&world, 3, 4);
    layout_world_nodes_add(&world, 3, 4, DISK_BYTES);
    layout_world_node_set(&world, 2, LAYOUT_KEEPS);
    layout_world_node_set(&world, 5, LAYOUT_KEEPS);
    tolerance_check(&world);
    layout_world_node_set(&world, 3, LAYOUT_KEEPS);
    world.disks[0].standing = LAYOUT_LEAVES;
    tolerance_check(&world);
    for (unsigned node = 1; node < world.node_count; node++) {
        layout_world_node_set(&world, node, LAYOUT_TAKES);
    }
    layout_world_plan(&world);
    settled_check(&world);
    layout_world_done(&world);
}

static uint64_t join_steps(unsigned nodes)
{
    struct layout_world world = { .class = narrow, .level = LEVEL_LARGE, .zones = 3, .racks = 8 };
    world_begin(&world, nodes - 1, 4);
    assert_in_range(world.report.steps / world.report.primaries, 1, 200);
    world_begin(&world, 1, 4);
    const struct layout_report report = world.report;
    assert_in_range(report.moved, 1, 4 * 8);
    settled_check(&world);
    layout_world_done(&world);
    return report.steps;
}

static void ten_times_the_nodes_at_most_triple_the_search(void **state)
{
    (void)state;
    assert_in_range(join_steps(480), 1, 3 * join_steps(48));
}

static void a_lost_node_is_rebuilt_by_many(void **state)
{
    enum { NODES = 300, DISKS = 4 };
    struct layout_world world = { .class = narrow, .level = LEVEL_LARGE };
    bool reads[NODES] = { false }, writes[NODES] = { false };
    unsigned readers = 0, writers = 0;
    (void)state;
    world_begin(&world, NODES, DISKS);
    layout_world_node_set(&world, 0, LAYOUT_LEAVES);
    const struct layout_input input = layout_world_input(&world);
    assert_int_equal(layout_plan(&input, &world.groups, &world.report, NULL), ERRC_OK);
    for (unsigned i = 0; i < world.groups.count; i++) {
        const struct layout_group *group = &world.groups.at[i];
        for (uint64_t bits = group->primary != group->occupied ? group->primary : 0; bits != 0; bits &= bits - 1) {
            int position = __builtin_ctzll(bits);
            ((group->occupied >> position & 1) != 0 ? reads : writes)[layout_world_node_of(&world, group->disks[position])] = true;
        }
    }
    for (unsigned i = 0; i < NODES; i++) {
        readers += reads[i];
        writers += writes[i];
    }
    assert_int_equal(world.report.moved, DISKS * 8);
    assert_int_equal(writers, DISKS * 8);
    assert_in_range(readers, 110, DISKS * 8 * 5);
    layout_world_done(&world);
}

static void media_check(const struct layout_world *world, bool spares_too)
{
    for (unsigned i = 0; i < world->groups.count; i++) {
        const struct layout_group *group = &world->groups.at[i];
        for (unsigned p = 0; p < group->count; p++) {
            assert_true(world->disks[group->disks[p]].medium == group->medium || (!spares_too && (group->primary >> p & 1) == 0));
        }
    }
}

static void groups_stay_on_their_medium(void **state)
{
    struct layout_world world = { .class = { 4, 2, MEDIUM_HDD }, .level = LEVEL_LARGE };
    (void)state;
    layout_world_nodes_add(&world, 9, 4, DISK_BYTES);
    for (unsigned i = 0; i < world.disk_count; i++) {
        world.disks[i].medium = i % 4 == 0 ? MEDIUM_NVME : MEDIUM_HDD;
    }
    layout_world_plan(&world);
    world.class.medium = MEDIUM_NVME;
    layout_world_plan(&world);
    assert_int_equal(world.report.primaries, 9 * 8);
    assert_int_equal(world.groups.count, 36 * 8 / 6);
    media_check(&world, true);
    world.disks[0].medium = MEDIUM_SSD;
    layout_world_plan(&world);
    media_check(&world, false);
    world.class.medium = MEDIUM_SSD;
    layout_world_plan(&world);
    assert_int_equal(world.report.classes_without, 1);
    layout_world_done(&world);
}

static void a_group_without_free_positions_is_mended_from_its_spares(void **state)
{
    struct layout_world world = { .class = narrow, .level = LEVEL_LARGE };
    struct layout_group full = { .id = 1, .class_k = 4, .class_m = 2, .primary = 0x3f, .occupied = UINT64_MAX, .taken = true };
    (void)state;
    for (; full.count < PLACEMENT_GROUP_DISKS_MAX; full.count++) {
        full.disks[full.count] = full.count;
    }
    world.groups = (struct layout_groups){ memcpy(mem_alloc(sizeof(full)), &full, sizeof(full)), 1 };
    layout_world_nodes_add(&world, 300, 1, DISK_BYTES);
    layout_world_node_set(&world, 0, LAYOUT_LEAVES);
    layout_world_node_set(&world, 1, LAYOUT_LEAVES);
    layout_world_node_set(&world, 10, LAYOUT_LEAVES); /* a spare, which may still hold shards */
    layout_world_plan(&world);
    assert_int_equal(world.groups.at[0].primary & 3, 0);
    assert_memory_equal(world.groups.at[0].disks, full.disks, sizeof(full.disks));
    layout_world_done(&world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cluster_grows_node_by_node),
        cmocka_unit_test(disks_of_three_sizes_fill_evenly),
        cmocka_unit_test(an_upgrade_adds_groups_and_moves_nothing),
        cmocka_unit_test(groups_wait_if_adding_them_would_move_data),
        cmocka_unit_test(groups_wait_for_a_node_in_maintenance),
        cmocka_unit_test(a_node_that_is_away_does_not_weaken_groups),
        cmocka_unit_test(ten_times_the_nodes_at_most_triple_the_search),
        cmocka_unit_test(a_lost_node_is_rebuilt_by_many),
        cmocka_unit_test(groups_stay_on_their_medium),
        cmocka_unit_test(a_group_without_free_positions_is_mended_from_its_spares),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
