/*
 * Goal: among many groups a placement finds the best one without comparing them all, keeps to its medium, and fills disks evenly.
 * The groups are the planner's. Disks are only numbers, and time is the test's.
 */
#include "tests/lib/planned_map.h"
#include "tests/lib/turn_env.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define SECOND_NS UINT64_C(1000000000)
#define DRAWS     300

static struct {
    struct turn_env env;
    struct layout_world world;
    struct cluster_map *map;
    uint64_t extent_count;
    struct cluster_map_placement placed;
} w;

static void map_open(struct layout_world world)
{
    memset(&w, 0, sizeof(w));
    turn_env_init(&w.env);
    w.world = world;
    w.map = cluster_map_create(&(struct cluster_map_config){ .env = &w.env.env, .executor = &w.env.executor.executor });
    planned_map_install(&w.world, w.map);
}

static int map_close(void **state)
{
    (void)state;
    turn_env_done(&w.env);
    cluster_map_destroy(w.map);
    layout_world_done(&w.world);
    return 0;
}

static enum errc place(uint8_t k, uint8_t medium)
{
    struct extent_id id = { { 1 } };
    store_be64(id.bytes + 8, ++w.extent_count);
    const enum errc rc = cluster_map_place(w.map, id, k, 2, 6, medium, NULL, 0, &w.placed);
    turn_env_drain(&w.env);
    return rc;
}

static void all_tell(uint8_t state)
{
    for (unsigned i = 0; i < w.world.disk_count; i++) {
        cluster_map_disk_state(w.map, w.world.disks[i].id, state, 0, 0);
    }
}

static void positions_tell(const struct layout_group *group, uint64_t positions, uint8_t state)
{
    for (; positions != 0; positions &= positions - 1) {
        cluster_map_disk_state(w.map, w.world.disks[group->disks[__builtin_ctzll(positions)]].id, state, 0, 0);
    }
}

/* Even the first placement after a change must be right. Only that one may compare the groups. */
static void placements_expect(enum errc status, uint8_t k)
{
    const uint64_t compared = cluster_map_groups_compared(w.map);
    for (unsigned i = 0; i < DRAWS; i++) {
        w.env.now_ns += SECOND_NS / 100;
        assert_int_equal(place(4, MEDIUM_ANY), status);
        assert_true(status != ERRC_OK || w.placed.k == k);
        assert_int_equal(place(1, MEDIUM_ANY), status);
    }
    assert_in_range(cluster_map_groups_compared(w.map) - compared, 0, w.world.groups.count);
}

static void a_lost_node_makes_nobody_compare_groups(void **state)
{
    (void)state;
    map_open(planned_map_world(66, 16, 4, 2));
    placements_expect(ERRC_OK, 4);
    const uint64_t health = cluster_map_health(w.map);
    for (unsigned i = 0; i < 16; i++) {
        cluster_map_disk_state(w.map, w.world.disks[i].id, DISK_ABSENT, 0, 0);
    }
    placements_expect(ERRC_OK, 4);
    assert_int_equal(cluster_map_groups_compared(w.map), 0);
    assert_int_not_equal(cluster_map_health(w.map), health);
    all_tell(DISK_ONLINE);
    assert_int_equal(cluster_map_health(w.map), health);
}

/* Places an extent as its writer does, while calls to the first node fail. Returns the number of attempts. */
static unsigned attempts_count(uint8_t k, uint8_t m, unsigned node_disks)
{
    struct disk_id avoid[64];
    unsigned avoid_count = 0;
    for (unsigned attempts = 1;; attempts++) {
        const unsigned avoided_before = avoid_count;
        struct extent_id id = { { 1 } };
        store_be64(id.bytes + 8, ++w.extent_count);
        assert_int_equal(cluster_map_place(w.map, id, k, m, (uint8_t)(k + m), MEDIUM_ANY, avoid, avoid_count, &w.placed), ERRC_OK);
        for (unsigned i = 0; i < (unsigned)w.placed.k + w.placed.m; i++) {
            if (load_le64(w.placed.shards[i].disk.bytes) <= node_disks) {
                avoid[avoid_count++] = w.placed.shards[i].disk;
                cluster_map_disk_failed(w.map, w.placed.shards[i].disk, ERRC_UNAVAILABLE);
            }
        }
        if (avoid_count == avoided_before) {
            return attempts;
        }
    }
}

static void retries_leave_a_node_that_nobody_has_reported_dead(void **state)
{
    for (uint8_t m = 1; m <= 2; m++) {
        map_open(planned_map_world(3, 12, (uint8_t)(2 * m), m));
        for (unsigned i = 0; i < DRAWS; i++) {
            w.env.now_ns += 2 * SECOND_NS; /* earlier failures are forgotten */
            assert_in_range(attempts_count((uint8_t)(2 * m), m, 12), 2, 3);
        }
        map_close(state);
    }
}

static void the_only_node_is_used_although_two_disks_fail(void **state)
{
    (void)state;
    map_open(planned_map_world(1, 6, 4, 2));
    assert_int_equal(attempts_count(4, 2, 2), 2);
}

static void last_group_find(uint8_t state, enum errc refusal)
{
    const struct layout_group *last = &w.world.groups.at[777];
    all_tell(state);
    placements_expect(refusal, 0);
    positions_tell(last, last->primary & (last->primary - 1), DISK_ONLINE);
    placements_expect(ERRC_OK, 3);
    positions_tell(last, last->primary, DISK_ONLINE);
    placements_expect(ERRC_OK, 4);
    assert_int_equal(w.placed.group, last->id);
}

static void the_last_usable_group_is_found(void **state)
{
    (void)state;
    map_open(planned_map_world(66, 16, 4, 2));
    last_group_find(DISK_FULL, ERRC_NO_SPACE);
    last_group_find(DISK_ABSENT, ERRC_UNAVAILABLE);
}

static void data_stays_on_its_medium(void **state)
{
    (void)state;
    struct layout_world world = planned_map_world(12, 4, 4, 2);
    struct layout_group *fast = &world.groups.at[3];
    fast->medium = MEDIUM_NVME;
    for (uint64_t left = fast->primary; left != 0; left &= left - 1) {
        world.disks[fast->disks[__builtin_ctzll(left)]].medium = MEDIUM_NVME;
    }
    map_open(world);
    assert_true(cluster_map_has_class(w.map, 4, 2, MEDIUM_NVME));
    assert_false(cluster_map_has_class(w.map, 4, 2, MEDIUM_HDD));
    assert_int_equal(place(4, MEDIUM_HDD), ERRC_UNAVAILABLE);
    for (unsigned i = 0; i < DRAWS; i++) {
        const uint8_t medium = i % 2 == 0 ? MEDIUM_ANY : MEDIUM_NVME;
        assert_int_equal(place(4, medium), ERRC_OK);
        assert_int_equal(cluster_map_group_medium(w.map, w.placed.group), medium);
    }
    assert_true(fast->count > 7);
    positions_tell(fast, fast->primary, DISK_FULL);
    assert_int_equal(place(4, MEDIUM_NVME), ERRC_NO_SPACE); /* its spares are of another medium */
}

static void shards_write(unsigned extents, uint64_t shard_bytes, uint64_t *used_bytes)
{
    for (unsigned i = 0; i < extents; i++) {
        assert_int_equal(place(4, MEDIUM_ANY), ERRC_OK);
        for (unsigned shard = 0; shard < 6; shard++) {
            used_bytes[load_le64(w.placed.shards[shard].disk.bytes) - 1] += shard_bytes;
        }
        w.world.groups.at[w.placed.group - 1].bytes += shard_bytes;
    }
}

static void disks_of_three_sizes_fill_within_5_percent(void **state)
{
    (void)state;
    uint64_t used_bytes[18 * 6] = { 0 };
    struct layout_world world = planned_map_world(6, 6, 4, 2);
    layout_world_nodes_add(&world, 6, 6, LAYOUT_WORLD_DISK_BYTES / 100 * 70);
    layout_world_nodes_add(&world, 6, 6, LAYOUT_WORLD_DISK_BYTES / 100 * 55);
    layout_world_plan(&world);
    map_open(world);
    for (struct layout_fill fill = { 0 }; fill.mean < 0.9;) {
        for (unsigned i = 0; i < world.disk_count; i++) {
            cluster_map_disk_state(w.map, world.disks[i].id, DISK_ONLINE, world.disks[i].bytes, world.disks[i].bytes - used_bytes[i]);
        }
        shards_write(2000, LAYOUT_WORLD_DISK_BYTES / 10000, used_bytes);
        fill = layout_world_fill(&w.world);
        assert_in_range((unsigned)(1000 * (fill.most - fill.least)), 0, 49);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_lost_node_makes_nobody_compare_groups, map_close),
        cmocka_unit_test(retries_leave_a_node_that_nobody_has_reported_dead),
        cmocka_unit_test_teardown(the_only_node_is_used_although_two_disks_fail, map_close),
        cmocka_unit_test_teardown(the_last_usable_group_is_found, map_close),
        cmocka_unit_test_teardown(data_stays_on_its_medium, map_close),
        cmocka_unit_test_teardown(disks_of_three_sizes_fill_within_5_percent, map_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
