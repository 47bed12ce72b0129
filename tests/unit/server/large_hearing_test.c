/* Goal: with 1,024 nodes, heartbeats stay small, gateways learn of every offline disk, and what exceeds a limit is refused. */
#include "server/cluster/cluster_limits.h"
#include "server/cluster/disks/disk_changes_pull.h"
#include "tests/lib/hearing_world.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define SECOND_NS  UINT64_C(1000000000)
#define HALF_BYTES (HEARING_DISK_BYTES / 2)

static struct hearing_world *world;
static struct disk_changes_pull pull; /* with the gateway's map */
static size_t pulled_bytes;

static void on_pulled(void *data)
{
    (void)data;
}

static void world_open(unsigned node_count, unsigned disks_per_node)
{
    world = hearing_world_open(node_count, disks_per_node);
    const struct cluster_map_config config = { .env = world->server.env, .executor = world->server.completions };
    pull = (struct disk_changes_pull){ .map = cluster_map_create(&config), .executor = config.executor, .done = on_pulled };
    cluster_map_install(pull.map, &world->map);
}

static int world_close(void **state)
{
    (void)state;
    cluster_map_destroy(pull.map);
    hearing_world_close(world);
    return 0;
}

/* Returns the size of the reply. */
static size_t beat(unsigned process, unsigned disk_count, uint64_t free_bytes)
{
    struct enc message = hearing_world_message(world, process, disk_count, free_bytes);
    struct enc reply = hearing_world_beat(world, process, enc_slice(&message));
    const size_t bytes = reply.len;
    enc_free(&message);
    enc_free(&reply);
    return bytes;
}

static void seconds_pass(unsigned seconds, unsigned running_count)
{
    for (unsigned i = 0; i < seconds * running_count; i++) {
        (void)beat(i % running_count, world->disks_per_node, HALF_BYTES);
        world->env.now_ns += SECOND_NS / running_count;
    }
}

static void counted_call(struct rpc_channel *channel, struct rpc_call *call)
{
    (void)channel;
    rpc_call_start(&world->cluster.service, call);
    pulled_bytes += call->reply.len;
}

static size_t changes_pull(void)
{
    static const struct rpc_channel_vt vt = { counted_call };
    static struct rpc_channel leader = { &vt };
    pulled_bytes = 0;
    assert_true(disk_changes_pull_start(&pull, &leader));
    turn_env_drain(&world->env);
    return pulled_bytes;
}

/* Also checks that the gateway agrees with the leader about each disk. */
static unsigned offline_count(void)
{
    unsigned count = 0;
    for (uint32_t i = 0; i < world->map.disk_count; i++) {
        struct cluster_map_disk ours, leaders;
        assert_true(cluster_map_disk_find(pull.map, world->map.disks[i].id, &ours));
        assert_true(cluster_map_disk_find(world->server.map, ours.id, &leaders));
        assert_int_equal(ours.state, leaders.state);
        assert_true(ours.state == DISK_ABSENT || ours.free_bytes == leaders.free_bytes);
        count += ours.state == DISK_ABSENT ? 1 : 0;
    }
    return count;
}

static void a_gateway_learns_of_a_lost_zone_once(void **state)
{
    (void)state;
    world_open(CLUSTER_NODES_MAX, 32);
    seconds_pass(3, CLUSTER_NODES_MAX);
    assert_in_range(world->cluster.hearing.judge_count, 3, 4);
    assert_int_equal(world->look_count, 0);
    (void)changes_pull();
    assert_int_equal(offline_count(), 0);
    seconds_pass(4, CLUSTER_NODES_MAX - 300);
    assert_in_range(changes_pull(), 1, 300 * 32 * 20);
    assert_int_equal(offline_count(), 300 * 32);
    assert_in_range(beat(CLUSTER_NODES_MAX, 0, 0), 1, 16);
    (void)beat(0, 32, HALF_BYTES - 1000000); /* too little to tell */
    assert_in_range(changes_pull(), 1, 16);
    seconds_pass(1, CLUSTER_NODES_MAX);
    (void)changes_pull();
    assert_int_equal(offline_count(), 0);
}

static void a_gateway_follows_any_history(void **state)
{
    uint64_t seed = 7;
    (void)state;
    world_open(70, 8);
    for (unsigned step = 0; step < 4000; step++) {
        const uint64_t dice = fixture_random(&seed);
        (void)beat((unsigned)(dice % 70), (unsigned)(dice / 70 % 9), HALF_BYTES >> (dice / 630 % 3));
        world->env.now_ns += SECOND_NS / 30;
        if (step % 170 == 0) {
            world->map.revision++;
            cluster_map_install(world->server.map, &world->map);
        }
        if (step % 900 == 0) { /* it has followed another leader */
            pull.cursor = (struct disk_changes_cursor){ pull.cursor.epoch + 1, UINT32_MAX };
        }
        if (fixture_random(&seed) % 100 == 0) {
            (void)changes_pull();
            (void)offline_count();
        }
    }
}

static void a_change_waits_for_the_map_that_has_its_disk(void **state)
{
    (void)state;
    world_open(70, 1);
    world->map.disks[69].id.bytes[ID_BYTES - 1] = 1;
    world->map.revision++;
    cluster_map_install(world->server.map, &world->map);
    seconds_pass(5, 69);
    (void)changes_pull();
    cluster_map_install(pull.map, &world->map);
    (void)changes_pull();
    assert_int_equal(offline_count(), 1);
}

static void heartbeats_do_not_keep_the_leader_looking_at_the_map(void **state)
{
    (void)state;
    world_open(256, 16);
    cluster_topology_plan_later(&world->server);
    seconds_pass(1, 256);
    assert_in_range(world->look_count, 1, 16);
}

static void join_is_refused(uint8_t role, const char *text)
{
    struct error e = ERROR_INIT;
    assert_int_equal(cluster_limits_join(&world->server, &(struct cluster_join){ .role = role, .node = { { 9 } } }, &e), ERRC_LIMIT);
    assert_string_equal(e.text, text);
}

static void refusals_name_the_limits(void **state)
{
    struct error e = ERROR_INIT;
    (void)state;
    world_open(CLUSTER_NODES_MAX, 32);
    struct server *server = &world->server;
    assert_int_equal(cluster_limits_disks(server, &world->map, 1, &e), ERRC_LIMIT);
    assert_string_equal(e.text, "a cluster can have at most 32768 disks");
    world->map.disks[0].state = META_DISK_REMOVED;
    assert_int_equal(cluster_limits_disks(server, &world->map, 1, NULL), ERRC_OK);
    join_is_refused(ROLE_STORAGE_NODE, "a cluster can have at most 1024 storage nodes");
    assert_int_equal(cluster_limits_join(server, &(struct cluster_join){ .role = ROLE_STORAGE_NODE, .node = world->map.nodes[5].id }, NULL),
                     ERRC_OK);
    for (unsigned i = 0; i < CLUSTER_PROCESSES_MAX - 1; i++) {
        (void)beat(i, 0, 0);
    }
    assert_int_equal(cluster_limits_room(server, ROLE_GATEWAY, NULL), ERRC_OK);
    (void)beat(CLUSTER_PROCESSES_MAX - 1, 0, 0);
    join_is_refused(ROLE_GATEWAY, "a cluster can have at most 1024 running gateways");
}

static void the_small_limits_hold_until_the_level_is_raised(void **state)
{
    (void)state;
    world_open(SMALL_CLUSTER_PROCESSES_MAX, 4);
    atomic_store(&world->voter.shown.level, LEVEL_LARGE - 1);
    seconds_pass(1, SMALL_CLUSTER_PROCESSES_MAX);
    assert_int_equal(cluster_limits_disks(&world->server, &world->map, 1, NULL), ERRC_LIMIT);
    join_is_refused(ROLE_STORAGE_NODE,
                    "a cluster can have at most 64 running storage nodes and gateways until all its processes are upgraded");
    atomic_store(&world->voter.shown.level, LEVEL_LARGE);
    assert_int_equal(cluster_limits_disks(&world->server, &world->map, 1, NULL), ERRC_OK);
    assert_int_equal(cluster_limits_room(&world->server, ROLE_STORAGE_NODE, NULL), ERRC_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_gateway_learns_of_a_lost_zone_once, world_close),
        cmocka_unit_test_teardown(a_gateway_follows_any_history, world_close),
        cmocka_unit_test_teardown(a_change_waits_for_the_map_that_has_its_disk, world_close),
        cmocka_unit_test_teardown(heartbeats_do_not_keep_the_leader_looking_at_the_map, world_close),
        cmocka_unit_test_teardown(refusals_name_the_limits, world_close),
        cmocka_unit_test_teardown(the_small_limits_hold_until_the_level_is_raised, world_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
