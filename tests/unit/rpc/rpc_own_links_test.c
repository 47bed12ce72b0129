/*
 * Goal: a busy event loop calls a server without the client's thread, and keeps the client's promises about order, moves and closing.
 *
 * Method: real sockets, and two loops that call through one client. The port counts the connections.
 */
#include "common/rpc/rpc_own_links.h"
#include "tests/lib/waiting.h"
#include "tests/lib/wire_world.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define SERIES_CALLS 40

static struct wire_world world;
static struct tls_context *tls;
static struct rpc_client *client;
static struct loop *callers[2];

struct step {
    struct task task;
    void (*run)(void *data);
    void *data;
    sem_t done;
};

static void step_run(struct task *task)
{
    struct step *step = container_of(task, struct step, task);
    step->run(step->data);
    (void)sem_post(&step->done);
}

static void run_on(struct loop *loop, void (*run)(void *data), void *data)
{
    struct step step = { .task.run = step_run, .run = run, .data = data };
    (void)sem_init(&step.done, 0, 0);
    executor_post(loop_executor(loop), &step.task);
    (void)TEMP_FAILURE_RETRY(sem_wait(&step.done));
    (void)sem_destroy(&step.done);
}

static void links_begin(void *loop)
{
    rpc_own_links_begin(loop);
}

static void links_end(void *semaphore)
{
    rpc_own_links_end(wire_wake, semaphore);
}

static void caller_end(struct loop *loop)
{
    run_on(loop, links_end, &world.wake);
    (void)TEMP_FAILURE_RETRY(sem_wait(&world.wake));
}

static void on_done(struct rpc_call *call)
{
    (void)sem_post(&container_of(call, struct wire_call, call)->done);
}

static void call_send(void *call)
{
    rpc_call_start(rpc_client_channel(client), call);
}

static void call_start(struct wire_call *call, struct loop *loop, uint16_t method, const char *head)
{
    (void)sem_init(&call->done, 0, 0);
    call->call.method = method;
    call->call.head = slice_str(head);
    call->call.reply_to = loop_executor(loop);
    call->call.done = on_done;
    run_on(loop, call_send, &call->call);
}

static enum errc call_wait(struct wire_call *call)
{
    const enum errc rc = wire_call_wait(call);
    rpc_call_release(&call->call);
    return rc;
}

static void calls_make(struct loop *loop, uint16_t method, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        struct wire_call call = { .call.reply_bytes = 0 };
        call_start(&call, loop, method, "echo");
        assert_int_equal(call_wait(&call), ERRC_OK);
    }
}

static struct rpc_client_status client_status(void)
{
    struct rpc_client_status status;
    rpc_client_status(client, &status);
    return status;
}

static uint64_t connections_of(struct rpc_server *server)
{
    struct rpc_server_status status;
    rpc_server_status(server, &status);
    return status.connections;
}

/* The client counts only the calls that pass through its own thread. */
static bool call_bypasses_client(struct loop *loop)
{
    struct wire_call call = { .call.reply_bytes = 0 };
    const unsigned arrived_count = atomic_load(&world.calls);
    WAIT_UNTIL(client_status().calls == 0);
    call_start(&call, loop, RPC_NODE_SHARD_STAT, "hold");
    WAIT_UNTIL(atomic_load(&world.calls) > arrived_count);
    const bool bypasses = client_status().calls == 0;
    wire_world_release(&world);
    assert_int_equal(call_wait(&call), ERRC_OK);
    return bypasses;
}

static void caller_make_busy(struct loop *loop)
{
    REPEAT_UNTIL(call_bypasses_client(loop))
    {
        calls_make(loop, RPC_NODE_SHARD_STAT, RPC_OWN_LINK_CALLS);
    }
}

static int setup(void **state)
{
    (void)state;
    wire_world_open(&world, ROLE_STORAGE_NODE, NULL);
    tls = wire_context(&world.ca, ROLE_GATEWAY, 7, -10, 3600);
    struct rpc_client_config config = wire_client_config(&world, tls, 7);
    config.allows_own_links = true;
    client = rpc_client_create(&config);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(loop_create(env_real(), "caller", &callers[i], NULL), ERRC_OK);
        assert_int_equal(loop_start(callers[i], NULL), ERRC_OK);
        run_on(callers[i], links_begin, callers[i]);
    }
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2; i++) {
        caller_end(callers[i]);
        loop_destroy(callers[i]);
    }
    wire_client_destroy(client);
    wire_world_close(&world);
    tls_context_destroy(tls);
    return 0;
}

static void only_a_busy_loop_connects(void **state)
{
    (void)state;
    calls_make(callers[0], RPC_NODE_SHARD_STAT, RPC_OWN_LINK_CALLS - 1);
    assert_int_equal(connections_of(world.server), 1);
    caller_make_busy(callers[0]);
    assert_int_equal(connections_of(world.server), 2);
    assert_false(call_bypasses_client(callers[1]));
}

static void choice_read(void *ret_is_chosen)
{
    *(bool *)ret_is_chosen = rpc_own_link_is_chosen(rpc_client_channel(client));
}

static bool own_link_is_chosen(struct loop *loop)
{
    bool is_chosen;
    run_on(loop, choice_read, &is_chosen);
    return is_chosen;
}

/* The loop connects while the first series runs, and the second one begins on that connection. */
static void a_series_keeps_its_order(void **state)
{
    (void)state;
    static struct wire_call calls[SERIES_CALLS];
    static char heads[SERIES_CALLS][16];
    for (unsigned series = 0; series < 2; series++) {
        for (unsigned i = 0; i < SERIES_CALLS; i++) {
            (void)snprintf(heads[i], sizeof(heads[i]), "o%u%04u", series, i);
            calls[i] = (struct wire_call){ .call = { .order = series + 1, .keeps_to_own_link = series == 1 } };
            call_start(&calls[i], callers[0], RPC_NODE_SHARD_WRITE, heads[i]);
            if (i == SERIES_CALLS / 2) {
                calls_make(callers[0], RPC_NODE_SHARD_STAT, 2 * RPC_OWN_LINK_CALLS);
            }
        }
        for (unsigned i = 0; i < SERIES_CALLS; i++) {
            assert_int_equal(call_wait(&calls[i]), ERRC_OK);
        }
        caller_make_busy(callers[0]);
    }
    assert_int_equal(atomic_load(&world.disordered), 0);
}

static void transfers_use_own_links_only_when_several_loops_have_some(void **state)
{
    (void)state;
    caller_make_busy(callers[0]);
    calls_make(callers[0], RPC_NODE_SHARD_WRITE, 2);
    assert_false(own_link_is_chosen(callers[0]));
    REPEAT_UNTIL(own_link_is_chosen(callers[0]))
    {
        calls_make(callers[1], RPC_NODE_SHARD_WRITE, 1);
        calls_make(callers[0], RPC_NODE_SHARD_WRITE, 1);
    }
}

static void a_transfer_that_follows_another_is_alone(void **state)
{
    (void)state;
    caller_make_busy(callers[0]);
    calls_make(callers[1], RPC_NODE_SHARD_WRITE, 2);
    calls_make(callers[0], RPC_NODE_SHARD_WRITE, 2);
    assert_false(own_link_is_chosen(callers[0]));
}

static void own_links_follow_a_move(void **state)
{
    (void)state;
    static struct wire_world moved;
    caller_make_busy(callers[0]);
    wire_world_open(&moved, ROLE_STORAGE_NODE, NULL); /* it has another CA, so it refuses whoever arrives */
    rpc_client_move(client, moved.address);
    const unsigned arrived_count = atomic_load(&world.calls);
    WAIT_UNTIL(client_status().connections == 0);
    struct wire_call call = { .call.reply_bytes = 0 };
    call_start(&call, callers[0], RPC_NODE_SHARD_STAT, "echo");
    assert_int_equal(call_wait(&call), ERRC_UNAVAILABLE);
    assert_int_equal(atomic_load(&world.calls), arrived_count);
    WAIT_UNTIL(connections_of(world.server) == 0);
    wire_world_close(&moved);
}

static void the_end_cancels_calls_and_later_ones_use_the_client(void **state)
{
    (void)state;
    caller_make_busy(callers[0]);
    struct wire_call call = { .call.reply_bytes = 0 };
    const unsigned arrived_count = atomic_load(&world.calls);
    call_start(&call, callers[0], RPC_NODE_SHARD_STAT, "hold");
    WAIT_UNTIL(atomic_load(&world.calls) > arrived_count);
    caller_end(callers[0]);
    assert_int_equal(call_wait(&call), ERRC_CANCELED);
    wire_world_release(&world);
    assert_false(call_bypasses_client(callers[0]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_a_busy_loop_connects, setup, teardown),
        cmocka_unit_test_setup_teardown(a_series_keeps_its_order, setup, teardown),
        cmocka_unit_test_setup_teardown(transfers_use_own_links_only_when_several_loops_have_some, setup, teardown),
        cmocka_unit_test_setup_teardown(a_transfer_that_follows_another_is_alone, setup, teardown),
        cmocka_unit_test_setup_teardown(own_links_follow_a_move, setup, teardown),
        cmocka_unit_test_setup_teardown(the_end_cancels_calls_and_later_ones_use_the_client, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
