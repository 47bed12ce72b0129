/*
 * Goal: a port with two loops shares the calls of one busy client between them, and otherwise behaves like a port with one.
 *
 * Method: real TLS over loopback. The parallel service keeps its calls until the test answers them, so the counts do not depend on
 * which thread runs faster.
 */
#include "tests/lib/waiting.h"
#include "tests/lib/wire_world.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#define CALLS       32
#define CONNECTIONS 8

static struct wire_world world;
static struct loop *second_loop;
static struct tls_context *tls;
static struct rpc_client *client;
static struct wire_call calls[CALLS];
static _Atomic(struct rpc_call *) held[CALLS];
static atomic_uint held_count, calls_by_loop[2];

static void hold(struct rpc_channel *channel, struct rpc_call *call)
{
    (void)channel;
    atomic_fetch_add(&calls_by_loop[loop_is_current(second_loop) ? 1 : 0], 1);
    atomic_store(&held[atomic_fetch_add(&held_count, 1)], call);
}

static const struct rpc_channel_vt holder_vt = { hold };
static struct rpc_channel holder = { &holder_vt };

static void calls_begin(unsigned count)
{
    atomic_store(&held_count, 0);
    memset(calls, 0, sizeof(calls));
    for (unsigned i = 0; i < count; i++) {
        wire_call_start(&calls[i], &world, client, RPC_NODE_SHARD_READ, "read", 60000);
    }
    for (unsigned i = 0; i < count; i++) {
        WAIT_UNTIL(atomic_load(&held[i]) != NULL);
    }
}

static void calls_await(unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        assert_int_equal(wire_call_wait(&calls[i]), ERRC_OK);
        rpc_call_release(&calls[i].call);
    }
}

static void calls_end(unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        rpc_call_finish(atomic_exchange(&held[i], NULL), ERRC_OK);
    }
    calls_await(count);
}

static uint64_t connections(void)
{
    struct rpc_client_status status;
    rpc_client_status(client, &status);
    return status.connections;
}

static bool load_opens_all_connections(void)
{
    calls_begin(CALLS);
    calls_end(CALLS);
    return connections() == CONNECTIONS;
}

static void port_open(struct task *task)
{
    (void)task;
    const struct rpc_server_config config = { .env = env_real(),
                                              .loop = world.server_loop,
                                              .more_loops = &second_loop,
                                              .more_loop_count = 1,
                                              .tls = world.server_tls,
                                              .cluster = world.ca.cluster,
                                              .node = wire_node(1) };
    if (rpc_server_open(&config, "127.0.0.1:0", &world.server, NULL) == ERRC_OK) {
        rpc_server_route(world.server, 0x0000, 0xffff, &world.service);
        rpc_server_route_parallel(world.server, RPC_NODE_SHARD_READ, RPC_NODE_SHARD_READ, &holder);
        (void)snprintf(world.address, sizeof(world.address), "127.0.0.1:%u", rpc_server_port(world.server));
    }
}

static int setup(void **state)
{
    (void)state;
    wire_world_open(&world, ROLE_STORAGE_NODE, NULL);
    wire_world_stop_server(&world, 0);
    assert_int_equal(loop_create(env_real(), "second", &second_loop, NULL), ERRC_OK);
    assert_int_equal(loop_start(second_loop, NULL), ERRC_OK);
    struct task task = { .run = port_open };
    executor_post(loop_executor(world.server_loop), &task);
    wire_world_sync(&world);
    assert_non_null(world.server);
    tls = wire_context(&world.ca, ROLE_GATEWAY, 7, -10, 3600);
    const struct rpc_client_config config = wire_client_config(&world, tls, 7);
    client = rpc_client_create(&config);
    WAIT_UNTIL(load_opens_all_connections());
    atomic_store(&calls_by_loop[0], 0);
    atomic_store(&calls_by_loop[1], 0);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    wire_client_destroy(client);
    if (world.server != NULL) {
        wire_world_stop_server(&world, 5000);
    }
    loop_destroy(second_loop);
    wire_world_close(&world);
    tls_context_destroy(tls);
    return 0;
}

static void neither_loop_has_more_than_60_percent(void **state)
{
    (void)state;
    unsigned total = 0;
    for (unsigned count = 2; count <= CALLS; total += count++) {
        calls_begin(count);
        calls_end(count);
    }
    assert_in_range(atomic_load(&calls_by_loop[0]), total * 4 / 10, total * 6 / 10);
    assert_in_range(atomic_load(&calls_by_loop[1]), total * 4 / 10, total * 6 / 10);
}

static void single_calls_leave_the_other_connections_idle(void **state)
{
    (void)state;
    for (unsigned i = 0; i < CALLS; i++) {
        calls_begin(1);
        calls_end(1);
    }
    assert_int_equal(atomic_load(&calls_by_loop[0]), CALLS);
}

/* The world's service asserts that it runs on the first loop. */
static void other_routes_keep_one_thread_and_their_order(void **state)
{
    (void)state;
    char heads[CALLS][16];
    memset(calls, 0, sizeof(calls));
    for (unsigned i = 0; i < CALLS; i++) {
        (void)snprintf(heads[i], sizeof(heads[i]), "o%u%04u", i % 5, i / 5);
        calls[i].call.order = i % 5 + 1;
        wire_call_start(&calls[i], &world, client, RPC_NODE_SHARD_WRITE, heads[i], 60000);
    }
    calls_await(CALLS);
    assert_int_equal(atomic_load(&world.disordered), 0);
}

static void a_removed_node_is_barred_on_every_loop(void **state)
{
    (void)state;
    const struct node_id removed = wire_node(7);
    rpc_server_bar(world.server, &removed, 1);
    WAIT_UNTIL(connections() == 0);
    for (unsigned i = 0; i < 2; i++) {
        struct error e = ERROR_INIT;
        rpc_client_peer_is_back(client);
        assert_int_equal(wire_call_once(&world, client, RPC_NODE_SHARD_STAT, "e", &e), ERRC_UNAVAILABLE);
        assert_non_null(strstr(e.text, "was removed"));
    }
}

static void a_stop_waits_for_the_calls_of_every_loop(void **state)
{
    (void)state;
    sem_t stopped;
    assert_int_equal(sem_init(&stopped, 0, 0), 0);
    calls_begin(CALLS);
    rpc_server_stop(world.server, 60000, wire_wake, &stopped);
    wire_world_sync(&world);
    assert_int_equal(sem_trywait(&stopped), -1);
    calls_end(CALLS);
    assert_int_equal(TEMP_FAILURE_RETRY(sem_wait(&stopped)), 0);
    struct rpc_server_status status;
    rpc_server_status(world.server, &status);
    assert_int_equal(status.connections, 0);
    rpc_server_destroy(world.server);
    world.server = NULL;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(neither_loop_has_more_than_60_percent, setup, teardown),
        cmocka_unit_test_setup_teardown(single_calls_leave_the_other_connections_idle, setup, teardown),
        cmocka_unit_test_setup_teardown(other_routes_keep_one_thread_and_their_order, setup, teardown),
        cmocka_unit_test_setup_teardown(a_removed_node_is_barred_on_every_loop, setup, teardown),
        cmocka_unit_test_setup_teardown(a_stop_waits_for_the_calls_of_every_loop, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
