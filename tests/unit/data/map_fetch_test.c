/*
 * Goal: a process gets the whole cluster map, exactly as some voter had it, and pays only for what has changed.
 * The state machines are real. The channel to them is a mock, which can change the map or the voter before each answer.
 */
#include "common/base/cluster_size.h"
#include "common/messages/map_copy.h"
#include "tests/lib/machine_fixture.h"
#include "tests/lib/planned_map.h"
#include "tests/lib/turn_env.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define DISKS  40
#define GROUPS 24

static struct {
    struct turn_env env;
    struct rpc_channel channel;
    struct metadata_client client;
    struct fixture voters[2];
    unsigned leader;
    bool are_apart;      /* commands reach only the leader */
    bool is_old;         /* the leader does not know META_QRY_MAP */
    uint32_t page_bytes; /* 0: the default */
    void (*before_answer)(void);
    unsigned answer_count; /* of the last fetch, like the next */
    size_t answer_bytes;
    uint64_t seed;
    struct meta_op op;
} w;

static void answer(struct rpc_channel *channel, struct rpc_call *call)
{
    (void)channel;
    struct meta_query query;
    assert_int_equal(meta_query_decode(call->head, NULL, &query), ERRC_OK);
    if (w.before_answer != NULL) {
        w.before_answer();
    }
    w.answer_count++;
    if (w.is_old && query.type == META_QRY_MAP) {
        rpc_call_finish(call, error_set(&call->error, ERRC_FORMAT, "unknown query"));
        return;
    }
    query.limit = w.page_bytes;
    const struct slice reply = fixture_query(&w.voters[w.leader], &query);
    w.answer_bytes += reply.len;
    enc_raw(&call->reply, reply.data, reply.len);
    rpc_call_finish(call, ERRC_OK);
}

static int world_open(void **state)
{
    static const struct rpc_channel_vt vt = { .call = answer };
    (void)state;
    memset(&w, 0, sizeof(w));
    w.channel.vt = &vt;
    w.seed = 44;
    turn_env_init(&w.env);
    metadata_client_init(&w.client, &w.channel, &w.env.env, 0);
    for (unsigned i = 0; i < 2; i++) {
        fixture_open(&w.voters[i]);
        fixture_level(&w.voters[i], LEVEL_LARGE);
    }
    return 0;
}

static int world_close(void **state)
{
    (void)state;
    meta_op_release(&w.op);
    metadata_client_done(&w.client);
    turn_env_done(&w.env);
    fixture_close(&w.voters[0]);
    fixture_close(&w.voters[1]);
    return 0;
}

static struct meta_result apply(struct meta_command command)
{
    if (!w.are_apart) {
        (void)fixture_apply(&w.voters[1 - w.leader], &command);
    }
    return fixture_apply(&w.voters[w.leader], &command);
}

static struct slice leader_bytes(void)
{
    return fixture_query(&w.voters[w.leader], &(struct meta_query){ .type = META_QRY_CLUSTER });
}

static void on_fetched(struct meta_op *op)
{
    (void)op;
}

static enum errc fetch(void)
{
    meta_op_release(&w.op);
    meta_op_init(&w.op, &w.env.executor.executor, NULL, on_fetched, NULL);
    w.answer_count = 0;
    w.answer_bytes = 0;
    meta_query(&w.client, &w.op, &(struct meta_query){ .type = META_QRY_CLUSTER });
    turn_env_drain(&w.env);
    return w.op.status;
}

static void fetch_and_compare(void)
{
    struct enc fetched = ENC_INIT;
    assert_int_equal(fetch(), ERRC_OK);
    meta_cluster_reply_encode(&fetched, &w.op.cluster);
    assert_true(slice_equal(enc_slice(&fetched), leader_bytes()));
    enc_free(&fetched);
}

/* ---- random changes, some of which are refused ---- */

static uint8_t below(unsigned count)
{
    return (uint8_t)((fixture_random(&w.seed) >> 32) % count);
}

static struct disk_id disk_of(unsigned index)
{
    return (struct disk_id){ { (uint8_t)(index + 1) } };
}

static struct meta_result disk_put(unsigned index, uint64_t bytes, struct disk_id replaces)
{
    const struct meta_disk disk = {
        .id = disk_of(index), .state = META_DISK_IN, .bytes = bytes, .path = slice_str("/d"), .replaces = replaces
    };
    return apply((struct meta_command){ .type = META_CMD_DISK_PUT, .disk_put.disk = disk });
}

static void disks_put(unsigned count, uint64_t bytes)
{
    for (unsigned i = 0; i < count; i++) {
        assert_int_equal(disk_put(i, bytes, (struct disk_id){ { 0 } }).outcome, META_OK);
    }
}

static uint8_t groups_put(const struct meta_group *groups, uint32_t count)
{
    return apply((struct meta_command){ .type = META_CMD_GROUPS_PUT, .groups_put = { count, groups } }).outcome;
}

static void group_change(const struct meta_cluster_reply *map)
{
    const uint32_t id = below(GROUPS);
    const struct meta_group *known = meta_cluster_group(map, id);
    struct meta_group group = known != NULL ? *known : (struct meta_group){ .id = id };
    const unsigned position = below(group.disk_count + 1u);
    group.disks[position] = disk_of(below(DISKS));
    if (position == group.disk_count) {
        group.disk_count++;
    }
    (void)groups_put(&group, 1);
}

static void disk_replace(const struct meta_cluster_reply *map)
{
    const struct disk_id old = disk_of(below(DISKS));
    unsigned positions = 0;
    for (uint32_t g = 0; g < map->group_count; g++) {
        for (unsigned i = 0; i < map->groups[g].disk_count; i++) {
            positions += disk_id_equal(map->groups[g].disks[i], old);
        }
    }
    const struct meta_result result = disk_put(below(DISKS), 1, old);
    assert_true(result.outcome != META_OK || result.value == positions);
}

static void change(void)
{
    struct meta_cluster_reply map;
    assert_int_equal(meta_cluster_reply_decode(leader_bytes(), &w.voters[0].arena, &map), ERRC_OK);
    const unsigned kind = below(7);
    if (kind == 0) {
        disk_replace(&map);
    } else if (kind == 1) {
        const struct meta_node node = { .id = { { 1, below(8) } }, .state = META_NODE_IN, .name = slice_of("storage", below(7)) };
        (void)apply((struct meta_command){ .type = META_CMD_NODE_PUT, .node_put.node = node });
    } else if (kind < 4 && map.sweep_count > 0) {
        const struct meta_sweep *sweep = &map.sweeps[below(map.sweep_count)];
        (void)apply(
            (struct meta_command){ .type = META_CMD_GROUP_SWEEP, .group_sweep = { sweep->group, sweep->position, sweep->from, 1 } });
    } else {
        group_change(&map);
    }
}

static void change_and_elect(void)
{
    change();
    w.leader = below(2);
}

static void lookups_compare(const struct meta_cluster_reply *map)
{
    struct meta_cluster_reply plain = *map;
    plain.copy = NULL;
    for (uint8_t i = 0; i <= DISKS; i++) {
        const struct meta_disk *disk = meta_cluster_disk(map, disk_of(i));
        const struct node_id node = { { 1, i } };
        assert_ptr_equal(disk, meta_cluster_disk(&plain, disk_of(i)));
        assert_ptr_equal(meta_cluster_group(map, i), meta_cluster_group(&plain, i));
        assert_ptr_equal(meta_cluster_node(map, node), meta_cluster_node(&plain, node));
        assert_true(disk == NULL || meta_disk_is_past(map, disk) == meta_disk_is_past(&plain, disk));
    }
}

/* ---- cases ---- */

static void map_and_leader_change_between_pages(void **state)
{
    (void)state;
    disks_put(DISKS, 1);
    w.page_bytes = 400;
    w.before_answer = change_and_elect;
    for (unsigned round = 0; round < 50; round++) {
        metadata_client_done(&w.client); /* forgets the copy */
        fixture_reopen(&w.voters[below(2)]);
        fetch_and_compare();
        assert_in_range(w.answer_count, 5, leader_bytes().len / w.page_bytes + 3); /* it never starts again */
        fetch_and_compare();
        assert_int_equal(w.answer_count, 1);
        lookups_compare(&w.op.cluster);
    }
}

static void an_unchanged_map_is_shared_even_after_a_restart(void **state)
{
    (void)state;
    disks_put(DISKS, 1);
    fetch_and_compare();
    assert_int_equal(w.answer_count, 1);
    struct map_copy *first = map_copy_ref(w.op.cluster.copy);
    fixture_reopen(&w.voters[0]);
    fetch_and_compare();
    assert_ptr_equal(w.op.cluster.copy, first);
    assert_in_range(w.answer_bytes, 1, 20);
    disks_put(1, 2);
    fetch_and_compare();
    assert_ptr_equal(w.op.cluster.groups, map_copy_rows(first)->groups);
    assert_int_equal(map_copy_rows(first)->disks[0].bytes, 1);
    map_copy_unref(first);
}

static void a_reader_behind_the_log_gets_the_rows(void **state)
{
    (void)state;
    w.are_apart = true;
    fetch_and_compare();
    for (unsigned round = 0; round < 60; round++) {
        disks_put(DISKS, round);
    }
    fetch_and_compare();
    assert_in_range(w.answer_bytes, 1, 2 * leader_bytes().len);
    w.page_bytes = 400;
    for (unsigned round = 0; round < 60; round++) { /* one that keeps up does not notice that the log is trimmed */
        disks_put(DISKS, round);
        fetch_and_compare();
        assert_int_equal(w.answer_count, 1);
    }
}

/* The second page has changes that the restored voter never saw, although that voter knows the state of the first page. */
static void restore_after_two_pages(void)
{
    if (w.answer_count == 1) {
        disks_put(DISKS, 2);
    }
    w.leader = w.answer_count >= 2;
}

static void pages_of_two_histories_are_not_mixed(void **state)
{
    (void)state;
    disks_put(DISKS, 1);
    w.are_apart = true;
    w.page_bytes = 400;
    w.before_answer = restore_after_two_pages;
    fetch_and_compare();
}

static uint64_t first_disk_bytes(struct cluster_map *map)
{
    struct cluster_map_disk disk;
    cluster_map_refresh(map, NULL, NULL);
    turn_env_drain(&w.env);
    assert_true(cluster_map_disk_find(map, disk_of(0), &disk));
    return disk.total_bytes;
}

static void on_gone_back(void *count)
{
    ++*(unsigned *)count;
}

static void a_revision_may_repeat_or_go_back(void **state)
{
    (void)state;
    unsigned gone_back = 0;
    const struct cluster_map_config config = { .env = &w.env.env,
                                               .executor = &w.env.executor.executor,
                                               .meta = &w.client,
                                               .on_gone_back = on_gone_back,
                                               .on_nodes_data = &gone_back };
    struct cluster_map *map = cluster_map_create(&config);
    w.are_apart = true;
    disks_put(1, 10);
    assert_int_equal(first_disk_bytes(map), 10);
    w.leader = 1;
    disks_put(1, 20);
    assert_int_equal(first_disk_bytes(map), 20);
    disks_put(DISKS, 30);
    assert_int_equal(first_disk_bytes(map), 30);
    w.leader = 0;
    assert_int_equal(first_disk_bytes(map), 10);
    assert_int_equal(gone_back, 1);
    cluster_map_destroy(map);
}

struct late_wait {
    struct cluster_map *map;
    unsigned disk_count; /* of the map when the wait ended */
};

static void on_late_refresh(void *data, enum errc status)
{
    struct late_wait *wait = data;
    assert_int_equal(status, ERRC_OK);
    wait->disk_count = cluster_map_disks(wait->map, NULL, 0);
}

static void change_behind_first_answer(void *data, const struct meta_cluster_reply *reply)
{
    struct late_wait *wait = data;
    if (w.answer_count == 1) {
        assert_true(reply->disk_count < DISKS);
        disks_put(DISKS, 1);
        cluster_map_refresh(wait->map, on_late_refresh, wait);
    }
}

static void a_refresh_shows_what_was_committed_before_it(void **state)
{
    (void)state;
    struct late_wait wait = { 0 };
    const struct cluster_map_config config = { .env = &w.env.env,
                                               .executor = &w.env.executor.executor,
                                               .meta = &w.client,
                                               .on_nodes = change_behind_first_answer,
                                               .on_nodes_data = &wait };
    wait.map = cluster_map_create(&config);
    cluster_map_refresh(wait.map, NULL, NULL);
    turn_env_drain(&w.env);
    assert_true(wait.disk_count >= DISKS);
    assert_int_equal(w.answer_count, 2);
    cluster_map_destroy(wait.map);
}

static void change_and_restart(void)
{
    disks_put(1, w.answer_count);
    fixture_reopen(&w.voters[0]);
}

static void a_fetch_that_cannot_finish_fails(void **state)
{
    (void)state;
    disks_put(DISKS, 1);
    w.page_bytes = 400;
    w.before_answer = change_and_restart;
    assert_int_equal(fetch(), ERRC_UNAVAILABLE);
    assert_int_equal(w.op.cluster.disk_count, 0);
}

static void an_older_voter_sends_the_whole_map(void **state)
{
    (void)state;
    disks_put(DISKS, 1);
    w.is_old = true;
    fetch_and_compare();
    w.is_old = false;
    fetch_and_compare();
    assert_in_range(w.answer_bytes, 1, 20);
}

static void groups_are_put_together_or_not_at_all(void **state)
{
    (void)state;
    struct meta_group groups[2] = { { .id = 1, .disk_count = 1, .disks = { disk_of(0) } }, { .id = 1, .disk_count = 1 } };
    assert_int_equal(groups_put(groups, 2), META_INVALID);
    groups[1].id = 2;
    assert_int_equal(groups_put(&groups[1], 1), META_OK);
    assert_int_equal(groups_put(groups, 2), META_STALE);
    fetch_and_compare();
    assert_int_equal(w.op.cluster.group_count, 1);
    const uint64_t revision = w.op.cluster.revision;
    groups[1].epoch = 1;
    assert_int_equal(groups_put(groups, 2), META_OK);
    fetch_and_compare();
    assert_int_equal(w.op.cluster.group_count, 2);
    assert_int_equal(w.op.cluster.revision, revision + 1);
}

/* Puts what differs from the last fetch. */
static void world_put(const struct layout_world *world)
{
    for (unsigned i = w.op.cluster.disk_count; i < world->disk_count; i++) {
        const struct meta_command command = { .type = META_CMD_DISK_PUT, .disk_put.disk = planned_map_disk(world, i) };
        assert_int_equal(apply(command).outcome, META_OK);
    }
    for (unsigned i = 0; i < world->groups.count; i++) {
        struct meta_group group = planned_map_group(world, i);
        const struct meta_group *known = meta_cluster_group(&w.op.cluster, group.id);
        group.epoch = known != NULL ? known->epoch : 0;
        if (known == NULL || known->primary != group.primary || memcmp(known->disks, group.disks, sizeof(group.disks)) != 0) {
            assert_int_equal(groups_put(&group, 1), META_OK);
        }
    }
}

static void a_new_node_costs_under_100_kb(void **state)
{
    (void)state;
    struct layout_world world = planned_map_world(65, 32, 4, 2);
    w.are_apart = true;
    fetch_and_compare();
    world_put(&world);
    fetch_and_compare();
    assert_true(w.answer_count > 1);
    layout_world_nodes_add(&world, 1, 32, LAYOUT_WORLD_DISK_BYTES);
    layout_world_plan(&world);
    world_put(&world);
    fetch_and_compare();
    print_message("a new node: %zu bytes\n", w.answer_bytes);
    assert_in_range(w.answer_bytes, 1, 100000);
    layout_world_done(&world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(map_and_leader_change_between_pages, world_open, world_close),
        cmocka_unit_test_setup_teardown(an_unchanged_map_is_shared_even_after_a_restart, world_open, world_close),
        cmocka_unit_test_setup_teardown(a_reader_behind_the_log_gets_the_rows, world_open, world_close),
        cmocka_unit_test_setup_teardown(pages_of_two_histories_are_not_mixed, world_open, world_close),
        cmocka_unit_test_setup_teardown(a_revision_may_repeat_or_go_back, world_open, world_close),
        cmocka_unit_test_setup_teardown(a_refresh_shows_what_was_committed_before_it, world_open, world_close),
        cmocka_unit_test_setup_teardown(a_fetch_that_cannot_finish_fails, world_open, world_close),
        cmocka_unit_test_setup_teardown(an_older_voter_sends_the_whole_map, world_open, world_close),
        cmocka_unit_test_setup_teardown(groups_are_put_together_or_not_at_all, world_open, world_close),
        cmocka_unit_test_setup_teardown(a_new_node_costs_under_100_kb, world_open, world_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
