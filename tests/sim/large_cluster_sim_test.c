/*
 * large_cluster_sim_test - a large cluster takes a new node with few moves and few bytes of map changes, and its disks fill evenly.
 *
 * The gateway places every extent, but none is written: the test counts them for each group, and moves count as done at once. A disk
 * holds only DISK_SHARDS shards, so chance makes disks differ more than with the million shards of a real one.
 *
 *   large_cluster_sim_test [NODES DISKS K M]     by default 34 nodes of 8 disks at 4+2, and the upgrade
 */
#include "common/base/cluster_size.h"
#include "common/base/mem.h"
#include "common/cluster/layout.h"
#include "tests/sim/lib/large_sim.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#define DISK_SHARDS      4000
#define PERCENT_SHARDS   (DISK_SHARDS / 100)
#define STEP_PERCENT     2 /* written between two reports of free space */
#define MAP_CHANGE_BYTES 100000

static struct large_shape shape = { .nodes = 34, .disks_each = 8, .racks = 32, .k = 4, .m = 2, .level = LEVEL_LARGE };

struct world {
    struct large_sim c;
    uint64_t extent_count;
    uint32_t extents[LAYOUT_GROUPS_MAX]; /* by the group's id */
    uint64_t primary[LAYOUT_GROUPS_MAX]; /* likewise, as of the last moves_count() */
    uint32_t shards[CLUSTER_DISKS_MAX];
};

/* The shards that have had to move since the last call. */
static uint64_t moves_count(struct world *w)
{
    uint64_t moved = 0;
    for (uint32_t i = 0; i < w->c.map->group_count; i++) {
        const struct meta_group *group = &w->c.map->groups[i];
        moved += (uint64_t)__builtin_popcountll(w->primary[group->id] & ~group->primary) * w->extents[group->id];
        w->primary[group->id] = group->primary;
    }
    return moved;
}

static struct world *world_open(struct large_shape first)
{
    struct world *w = mem_zalloc(sizeof(*w));
    large_sim_open(&w->c, first);
    assert_int_equal(moves_count(w), 0);
    return w;
}

static void world_close(struct world *w)
{
    large_sim_close(&w->c);
    mem_free(w);
}

static void shards_count(struct world *w)
{
    memset(w->shards, 0, sizeof(w->shards));
    for (uint32_t i = 0; i < w->c.map->group_count; i++) {
        const struct meta_group *group = &w->c.map->groups[i];
        for (uint64_t bits = group->primary; bits != 0; bits &= bits - 1) {
            w->shards[large_sim_disk_number(group->disks[__builtin_ctzll(bits)])] += w->extents[group->id];
        }
    }
}

/* ---- filling ---- */

static void extent_place(struct world *w)
{
    struct cluster_map_placement placed;
    struct extent_id id = { { 1 } };
    store_be64(id.bytes + 8, ++w->extent_count);
    assert_int_equal(cluster_map_place(w->c.gateway->map, id, shape.k, shape.m, (uint8_t)(shape.k + shape.m), MEDIUM_ANY, NULL, 0, &placed),
                     ERRC_OK);
    assert_true(!placed.smaller && placed.shards[shape.k + shape.m - 1].primary);
    w->extents[placed.group]++;
}

/* The first placement after the news has the groups weighed, which takes a moment. */
static void space_report(struct world *w)
{
    env_sim_run_ms(w->c.sim, 1);
    shards_count(w);
    for (uint32_t i = 0; i < w->c.map->disk_count; i++) {
        assert_true(w->shards[i] < DISK_SHARDS);
        cluster_map_disk_state(w->c.gateway->map, large_sim_disk(i), DISK_ONLINE, LARGE_SIM_DISK_BYTES,
                               LARGE_SIM_DISK_BYTES / DISK_SHARDS * (DISK_SHARDS - w->shards[i]));
    }
    extent_place(w);
    env_sim_run_ms(w->c.sim, 1);
}

/* Returns by how many shards the fullest and the emptiest disk differ. */
static unsigned spread_show(struct world *w, const char *when)
{
    unsigned least = DISK_SHARDS, most = 0;
    shards_count(w);
    for (uint32_t i = 0; i < w->c.map->disk_count; i++) {
        least = w->shards[i] < least ? w->shards[i] : least;
        most = w->shards[i] > most ? w->shards[i] : most;
    }
    print_message("%s: disks are %.1f%% to %.1f%% full\n", when, 100.0 * least / DISK_SHARDS, 100.0 * most / DISK_SHARDS);
    return most - least;
}

static void fill_check(struct world *w, unsigned from_percent, unsigned to_percent)
{
    for (unsigned percent = from_percent + STEP_PERCENT; percent <= to_percent; percent += STEP_PERCENT) {
        space_report(w);
        while (w->extent_count * ((unsigned)shape.k + shape.m) < (uint64_t)w->c.map->disk_count * PERCENT_SHARDS * percent) {
            extent_place(w);
        }
    }
    assert_in_range(spread_show(w, "written"), 0, 5 * PERCENT_SHARDS);
}

/* ---- a new node ---- */

static uint64_t gateway_bytes(const struct world *w)
{
    return net_sim_reply_bytes(w->c.net, w->c.gateway->process.host);
}

/* The minimum is the new node's share of all shards. */
static void join_check(struct world *w)
{
    const uint64_t bytes_before = gateway_bytes(w);
    large_sim_join(&w->c);
    const uint64_t bytes = gateway_bytes(w) - bytes_before;
    const uint64_t minimum = w->extent_count * ((unsigned)shape.k + shape.m) / w->c.shape.nodes;
    const uint64_t moved = moves_count(w);
    print_message("node %u: %.2f times its share moved; the gateway received %" PRIu64 " bytes\n", w->c.shape.nodes,
                  (double)moved / (double)minimum, bytes);
    assert_in_range(moved * 100, minimum * 80, minimum * 120);
    assert_in_range(bytes, 1, MAP_CHANGE_BYTES);
}

static void groups_check(const struct world *w)
{
    const struct meta_cluster_reply *map = w->c.map;
    assert_int_equal(map->group_count * ((unsigned)shape.k + shape.m) / map->disk_count,
                     layout_disk_groups((struct layout_class){ .k = shape.k, .m = shape.m }));
    assert_int_equal(cluster_map_group_count(w->c.gateway->map), map->group_count);
    for (uint32_t i = 0; i < map->group_count; i++) {
        uint64_t racks = 0;
        for (uint64_t bits = map->groups[i].primary; bits != 0; bits &= bits - 1) {
            racks |= UINT64_C(1) << large_sim_disk_number(map->groups[i].disks[__builtin_ctzll(bits)]) / shape.disks_each % shape.racks;
        }
        assert_int_equal(__builtin_popcountll(racks), shape.k + shape.m);
    }
}

static void the_last_node_joins_a_half_full_cluster(void **state)
{
    struct large_shape first = shape;
    (void)state;
    first.nodes--;
    struct world *w = world_open(first);
    print_message("%u disks, %u groups; the gateway received %" PRIu64 " bytes\n", w->c.map->disk_count, w->c.map->group_count,
                  gateway_bytes(w));
    groups_check(w);
    fill_check(w, 0, 50);
    join_check(w);
    groups_check(w);
    (void)spread_show(w, "moved"); /* a disk that gave up a group lacks that part of its data until it has caught up */
    fill_check(w, 50, 70);
    fill_check(w, 70, 90);
    world_close(w);
}

/* ---- the upgrade ---- */

/* Commits an object of one extent, so that the metadata knows of its bytes. */
static void object_put(struct world *w, uint64_t bucket, const struct meta_group *group)
{
    const uint64_t session = session_number(w->c.gateway->session);
    struct extent extent = { .code = { MATRIX_CAUCHY, 4, 2, CELL_BYTES_MAX },
                             .logical_bytes = EXTENT_BYTES_MAX,
                             .stored_bytes = EXTENT_BYTES_MAX,
                             .group = group->id,
                             .position = { 0, 1, 2, 3, 4, 5 },
                             .class_k = 4,
                             .class_m = 2 };
    char key[ID_HEX_BYTES];
    store_be64(extent.id.bytes, session);
    store_be64(extent.id.bytes + 8, ++w->extent_count);
    id_hex(extent.id.bytes, key);
    const struct extent_ref ref = { .extent = extent.id, .length = EXTENT_BYTES_MAX };
    const struct meta_object_put put = { .bucket_id = bucket,
                                         .key = slice_str(key),
                                         .session = session,
                                         .row = { .nonce = group->id, .size = EXTENT_BYTES_MAX },
                                         .body = { .data_kind = META_DATA_EXTENTS, .ref_count = 1, .refs = &ref },
                                         .extent_count = 1,
                                         .extents = &extent };
    (void)large_sim_command(&w->c, &(struct meta_command){ .type = META_CMD_OBJECT_PUT, .object_put = put });
    w->extents[group->id]++;
}

static void objects_put(struct world *w)
{
    const struct meta_bucket bucket = { .name = slice_str("bucket"), .owner = slice_str("owner"), .class_k = 4, .class_m = 2 };
    uint64_t id = large_sim_command(&w->c, &(struct meta_command){ .type = META_CMD_BUCKET_CREATE, .bucket_create.bucket = bucket }).value;
    for (uint32_t i = 0; i < w->c.map->group_count; i++) {
        object_put(w, id, &w->c.map->groups[i]);
    }
}

static void level_raise(struct world *w)
{
    const struct meta_command fill = { .type = META_CMD_INDEX_FILL, .index_fill.limit = META_INDEX_FILL_ROWS_MAX };
    w->c.shape.level = LEVEL_LARGE;
    large_sim_settle(&w->c);
    while (large_sim_command(&w->c, &fill).detail != 0) {
    }
}

/* Afterwards most groups are empty. A planner that only counted groups would give a new disk any number of the full ones. */
static void an_upgraded_cluster_moves_nothing_until_it_grows(void **state)
{
    struct large_shape old = shape;
    (void)state;
    old.nodes = SMALL_CLUSTER_DISKS_MAX / shape.disks_each;
    old.level = LEVEL_LARGE - 1;
    struct world *w = world_open(old);
    assert_int_equal(w->c.map->group_count, 96);
    objects_put(w);
    level_raise(w);
    groups_check(w);
    assert_int_equal(moves_count(w), 0);
    join_check(w);
    join_check(w);
    shards_count(w);
    for (uint32_t i = 0; i < w->c.map->disk_count; i++) {
        assert_in_range(w->shards[i], 2, 3);
    }
    world_close(w);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_last_node_joins_a_half_full_cluster),
        cmocka_unit_test(an_upgraded_cluster_moves_nothing_until_it_grows),
    };
    if (argc == 5) {
        shape.nodes = (unsigned)strtoul(argv[1], NULL, 10);
        shape.disks_each = (unsigned)strtoul(argv[2], NULL, 10);
        shape.k = (uint8_t)strtoul(argv[3], NULL, 10);
        shape.m = (uint8_t)strtoul(argv[4], NULL, 10);
        cmocka_set_test_filter("the_last_node_*");
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
