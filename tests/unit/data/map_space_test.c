/*
 * Goal: new extents go where there is room: by what nodes say of their disks when a gateway's map asks them.
 * Nodes are channels that answer at once; time is the test's.
 */
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "gateway/data/cluster_map_rewrite.h"
#include "tests/lib/turn_env.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define DISKS 8
#define GB UINT64_C(1000000000)
#define DRAWS 1000

/* A storage node with one disk. */
struct one_disk {
    struct rpc_channel channel; /* first */
    struct node_disk_status_entry entry;
    unsigned questions;
};

static struct {
    struct turn_env env;
    struct cluster_map *map;
    struct one_disk nodes[DISKS];
    struct meta_disk disks[DISKS];
    struct meta_group groups[4];
    uint64_t extents;
} world;

static void answer(struct rpc_channel *channel, struct rpc_call *call)
{
    struct one_disk *node = (struct one_disk *)(void *)channel;
    if (call->method == RPC_NODE_ECHO) {
        rpc_call_finish(call, ERRC_OK);
        return;
    }
    struct node_disk_status_reply *reply = mem_zalloc(sizeof(*reply));
    assert_int_equal(call->method, RPC_NODE_DISK_STATUS);
    node->questions++;
    reply->count = 1;
    reply->entries[0] = node->entry;
    node_disk_status_reply_encode(&call->reply, reply);
    mem_free(reply);
    rpc_call_finish(call, ERRC_OK);
}

/* Groups of class 2+1, whose other disks are spares. */
static void map_open(const uint8_t primaries[][3], unsigned group_count)
{
    static const struct rpc_channel_vt vt = { answer };
    memset(&world, 0, sizeof(world));
    turn_env_init(&world.env);
    world.env.now_ns = GB;
    const struct cluster_map_config config = { .env = &world.env.env, .executor = &world.env.executor.executor };
    world.map = cluster_map_create(&config);
    for (unsigned i = 0; i < DISKS; i++) {
        const struct node_id node = { { (uint8_t)(i + 1) } };
        const struct disk_id disk = { { (uint8_t)(i + 101) } };
        world.disks[i] = (struct meta_disk){ .id = disk, .node = node, .state = META_DISK_IN };
        world.nodes[i] = (struct one_disk){ .channel.vt = &vt, .entry = { .disk = disk, .state = DISK_ONLINE } };
        cluster_map_set_node(world.map, node, &world.nodes[i].channel);
    }
    for (unsigned g = 0; g < group_count; g++) {
        world.groups[g] = (struct meta_group){ .id = g, .disk_count = DISKS, .writable = true, .class_k = 2, .class_m = 1 };
        for (unsigned i = 0; i < DISKS; i++) {
            world.groups[g].disks[i] = world.disks[i].id;
        }
        for (unsigned i = 0; i < 3; i++) {
            world.groups[g].primary |= UINT64_C(1) << primaries[g][i];
        }
    }
    const struct meta_cluster_reply reply = { .revision = 1, .disk_count = DISKS, .disks = world.disks,
                                              .group_count = group_count, .groups = world.groups };
    cluster_map_install(world.map, &reply);
}

static void map_close(void)
{
    cluster_map_destroy(world.map);
    turn_env_done(&world.env);
}

static void disk_set(unsigned disk, uint64_t total_bytes, uint64_t free_bytes)
{
    world.nodes[disk].entry.total_bytes = total_bytes;
    world.nodes[disk].entry.free_bytes = free_bytes;
}

static void ask(void)
{
    cluster_map_ask_space(world.map);
    turn_env_drain(&world.env);
}

static struct cluster_map_placement place(void)
{
    struct cluster_map_placement placed;
    struct extent_id id = { { 1 } };
    store_be64(id.bytes + 8, ++world.extents);
    assert_int_equal(cluster_map_place(world.map, id, 2, 1, 3, MEDIUM_ANY, NULL, 0, &placed), ERRC_OK);
    return placed;
}

/* How many of DRAWS extents go to the first group. */
static unsigned first_drawn(void)
{
    unsigned first = 0;
    for (unsigned i = 0; i < DRAWS; i++) {
        first += place().group == 0;
    }
    return first;
}

static const uint8_t two_groups[][3] = { { 0, 1, 2 }, { 3, 4, 5 } };

static void a_group_is_chosen_as_its_fullest_disk_has_room(void **state)
{
    (void)state;
    map_open(two_groups, 2);
    assert_in_range(first_drawn(), 440, 560); /* nothing is known */
    for (unsigned i = 0; i < DISKS; i++) {
        disk_set(i, 100 * GB, i < 3 ? 30 * GB : 90 * GB);
    }
    assert_in_range(first_drawn(), 440, 560); /* nobody has asked */
    ask();
    assert_in_range(first_drawn(), 200, 300); /* 30 of 120 */
    disk_set(1, 100 * GB, 10 * GB);
    ask();
    assert_in_range(first_drawn(), 60, 140);  /* 10 of 100 */
    map_close();
}

static void a_group_with_a_full_disk_rests_while_others_have_room(void **state)
{
    (void)state;
    map_open(two_groups, 2);
    for (unsigned i = 0; i < DISKS; i++) {
        disk_set(i, 100 * GB, 50 * GB);
    }
    world.nodes[2].entry.state = DISK_FULL;
    ask();
    assert_int_equal(first_drawn(), 0); /* though its spares could stand in */
    world.nodes[3].entry.state = DISK_FULL;
    ask();
    assert_in_range(first_drawn(), 440, 560);
    struct cluster_map_placement placed = place();
    assert_false(placed.smaller);
    for (unsigned i = 0; i < 3; i++) {
        assert_true(placed.shards[i].position != 2 && placed.shards[i].position != 3);
    }
    world.nodes[2].entry.state = DISK_ONLINE;
    world.env.now_ns += 6 * GB;
    ask();
    world.env.now_ns += 6 * GB; /* what was said of the third disk has run out, the fourth's was said again */
    assert_int_equal(first_drawn(), DRAWS);
    map_close();
}

static void who_is_asked_and_believed(void **state)
{
    (void)state;
    struct cluster_map_disk disk;
    map_open(two_groups, 2);
    cluster_map_disk_state(world.map, world.disks[0].id, DISK_ABSENT, 0, 0);
    disk_set(1, 100 * GB, 50 * GB);
    world.nodes[2].entry = world.nodes[1].entry; /* another's disk */
    world.nodes[2].entry.free_bytes = 1;
    ask();
    assert_int_equal(world.nodes[0].questions, 0);
    assert_int_equal(world.nodes[2].questions, 1);
    assert_true(cluster_map_disk_find(world.map, world.disks[1].id, &disk));
    assert_int_equal(disk.free_bytes, 50 * GB);
    map_close();
}

/* Four disks are of twice the size, and so in two groups each. One of the others is half full when all begins. */
static void disks_of_any_size_are_full_together(void **state)
{
    (void)state;
    static const uint8_t primaries[][3] = { { 0, 1, 2 }, { 0, 3, 4 }, { 1, 2, 5 }, { 3, 6, 7 } };
    const uint64_t shard_bytes = 32000000;
    map_open(primaries, 4);
    for (unsigned i = 0; i < DISKS; i++) {
        disk_set(i, i < 4 ? 200 * GB : 100 * GB, i < 4 ? 200 * GB : i == 4 ? 50 * GB : 100 * GB);
    }
    bool full = false;
    for (unsigned turn = 0; !full; turn++) {
        if (turn % 100 == 0) { /* what is known is old by up to so many extents */
            ask();
        }
        const struct cluster_map_placement placed = place();
        for (unsigned i = 0; i < 3; i++) {
            struct node_disk_status_entry *entry = &world.nodes[placed.shards[i].position].entry;
            entry->free_bytes -= shard_bytes;
            full = full || entry->free_bytes < shard_bytes;
        }
    }
    for (unsigned i = 4; i < DISKS; i++) {
        assert_in_range(world.nodes[i].entry.free_bytes, 0, 5 * GB);
    }
    map_close();
}

static enum errc rewrite_begin(uint64_t shard_bytes, bool may_use_low_disks)
{
    const struct rewrite_wish wish = {
        .k = 2, .m = 1, .width = 3, .stored_bytes = 2 * shard_bytes, .may_use_low_disks = may_use_low_disks
    };
    struct cluster_map_placement placed;
    const enum errc rc = cluster_map_place_rewrite(world.map, &wish, &placed);
    if (rc == ERRC_OK) {
        const struct extent extent = { .code = { .k = placed.k, .m = placed.m },
                                       .stored_bytes = wish.stored_bytes,
                                       .position = { placed.shards[0].position, placed.shards[1].position, placed.shards[2].position } };
        cluster_map_rewrite_begins(world.map, &extent, UINT32_MAX);
    }
    return rc;
}

static void optional_rewrites_leave_the_last_of_the_space(void **state)
{
    (void)state;
    map_open(two_groups, 1);
    for (unsigned i = 0; i < DISKS; i++) {
        disk_set(i, 100 * GB, i < 3 ? 22 * GB : 14 * GB);
    }
    ask();
    assert_int_equal(rewrite_begin(8 * GB, false), ERRC_NO_SPACE);
    assert_int_equal(rewrite_begin(4 * GB, false), ERRC_OK);
    assert_int_equal(rewrite_begin(4 * GB, false), ERRC_NO_SPACE); /* no node has reported the first one yet */
    assert_int_equal(rewrite_begin(4 * GB, true), ERRC_OK);
    assert_int_equal(place().k, 2);

    world.env.now_ns += 8 * GB;
    disk_set(0, 100 * GB, 2 * GB);
    world.nodes[0].entry.dead_bytes = 20 * GB;
    ask();
    assert_int_equal(rewrite_begin(4 * GB, false), ERRC_OK);

    world.env.now_ns += 8 * GB;
    world.nodes[0].entry.dead_bytes = 10 * GB;
    ask();
    assert_int_equal(rewrite_begin(GB, false), ERRC_NO_SPACE); /* although two copies would fit */
    map_close();
}

static enum errc move_try(bool counts_absent_disks)
{
    const struct rewrite_wish wish = { .k = 2, .m = 1, .width = 3, .may_use_low_disks = true, .counts_absent_disks = counts_absent_disks };
    struct cluster_map_placement placed;
    ask();
    return cluster_map_place_move(world.map, &wish, &placed);
}

static void absent_disks_can_count_as_room(void **state)
{
    (void)state;
    map_open(two_groups, 2);
    for (unsigned i = 0; i < DISKS; i++) {
        disk_set(i, 100 * GB, 50 * GB);
        world.nodes[i].entry.state = i < 5 ? DISK_FULL : DISK_ONLINE;
    }
    world.disks[6].state = world.disks[7].state = META_DISK_OUT;
    struct meta_cluster_reply reply = {
        .revision = 2, .disk_count = DISKS, .disks = world.disks, .group_count = 2, .groups = world.groups
    };
    cluster_map_install(world.map, &reply);
    assert_int_equal(move_try(false), ERRC_NO_SPACE);
    assert_int_equal(move_try(true), ERRC_OK);

    world.disks[6].state = META_DISK_DRAINING;
    world.disks[7].state = META_DISK_REMOVED;
    reply.revision++;
    cluster_map_install(world.map, &reply);
    assert_int_equal(move_try(true), ERRC_NO_SPACE); /* those will not come back */
    map_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_group_is_chosen_as_its_fullest_disk_has_room),
        cmocka_unit_test(a_group_with_a_full_disk_rests_while_others_have_room),
        cmocka_unit_test(who_is_asked_and_believed),
        cmocka_unit_test(disks_of_any_size_are_full_together),
        cmocka_unit_test(optional_rewrites_leave_the_last_of_the_space),
        cmocka_unit_test(absent_disks_can_count_as_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
