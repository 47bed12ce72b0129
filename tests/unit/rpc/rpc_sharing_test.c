/*
 * Goal: a payload passes to and from a server on this machine without a copy, and memory that the server may still use is never given to
 * another call.
 *
 * Method: real sockets and a real mapping. The service keeps each call, so the test can look at the memory from both sides.
 */
#include "common/base/buffer_arena.h"
#include "common/base/buffer_idle.h"
#include "common/base/buffer_shared.h"
#include "common/io/local_socket.h"
#include "common/io/peer_memory.h"
#include "tests/lib/waiting.h"
#include "tests/lib/wire_world.h"

#include <errno.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>

#include <cmocka.h>

#define PAYLOAD_BYTES (1u << 20)
#define ROOMS_MAX     64 /* of that size */

static struct wire_world world;
static struct tls_context *tls;
static struct rpc_client *client;
static _Atomic(struct rpc_call *) held[2 * ROOMS_MAX];
static atomic_uint held_count;

static void hold(struct rpc_channel *channel, struct rpc_call *call)
{
    (void)channel;
    atomic_store(&held[atomic_fetch_add(&held_count, 1)], call);
}

static const struct rpc_channel_vt holder_vt = { hold };
static struct rpc_channel holder = { &holder_vt };

static struct rpc_call *held_take(unsigned number)
{
    WAIT_UNTIL(atomic_load(&held[number]) != NULL);
    return atomic_exchange(&held[number], NULL);
}

/* Returns the call as the service sees it. */
static struct rpc_call *call_arrive(struct wire_call *call, uint16_t method, uint32_t timeout_ms)
{
    atomic_store(&held_count, 0);
    wire_call_start(call, &world, client, method, "head", timeout_ms);
    return held_take(0);
}

static void call_end(struct wire_call *call, struct rpc_call *served)
{
    rpc_call_finish(served, ERRC_OK);
    assert_int_equal(wire_call_wait(call), ERRC_OK);
}

static bool room_is_offered(void)
{
    struct wire_call call = { .call.reply_bytes = PAYLOAD_BYTES };
    struct rpc_call *served = call_arrive(&call, RPC_NODE_SHARD_READ, 0);
    const bool is_offered = served->reply_room != NULL;
    call_end(&call, served);
    rpc_call_release(&call.call);
    return is_offered;
}

/* After one call, the answer to the client's offer has arrived too. */
static void client_open(enum cluster_role role)
{
    tls = wire_context(&world.ca, role, 7, -10, 3600);
    struct rpc_client_config config = wire_client_config(&world, tls, 7);
    config.shares_memory = true;
    config.bulk_connections = 1;
    client = rpc_client_create(&config);
    assert_false(room_is_offered());
}

static void route_add(struct task *task)
{
    (void)task;
    rpc_server_route(world.server, 0x0000, 0xffff, &holder);
}

static int setup(void **state)
{
    (void)state;
    wire_world_open(&world, ROLE_STORAGE_NODE, NULL);
    struct task task = { .run = route_add };
    executor_post(loop_executor(world.server_loop), &task);
    wire_world_sync(&world);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    wire_client_destroy(client);
    wire_world_close(&world);
    tls_context_destroy(tls);
    return unsetenv(LOCAL_SOCKET_VARIABLE);
}

static struct buffer *payload_new(void)
{
    struct buffer *payload = buffer_new_shared(PAYLOAD_BYTES);
    assert_true(buffer_is_shared(payload));
    memset(payload->data, 'p', PAYLOAD_BYTES);
    payload->len = PAYLOAD_BYTES;
    return payload;
}

/* Whether the service sees a change that the client makes after the call has arrived. */
static bool payload_is_shared(uint16_t method)
{
    struct buffer *payload = payload_new();
    struct wire_call call = { .call = { .payloads = { payload }, .payload_count = 1 } };
    struct rpc_call *served = call_arrive(&call, method, 0);
    assert_int_equal(served->payload_count, 1);
    assert_true(slice_equal(buffer_slice(served->payloads[0]), buffer_slice(payload)));
    wire_world_run_loops(&world, 1);
    payload->data[PAYLOAD_BYTES - 1] = 'x';
    const bool is_shared = served->payloads[0]->data[PAYLOAD_BYTES - 1] == 'x';
    call_end(&call, served);
    rpc_call_release(&call.call);
    buffer_unref(payload);
    return is_shared;
}

static void a_payload_is_not_copied(void **state)
{
    (void)state;
    client_open(ROLE_GATEWAY);
    assert_true(payload_is_shared(RPC_NODE_SHARD_WRITE));
}

static void a_whole_shard_cannot_change_after_its_check(void **state)
{
    (void)state;
    client_open(ROLE_GATEWAY);
    assert_false(payload_is_shared(RPC_NODE_SHARD_PUT));
}

static void reply_with(struct rpc_call *served, struct buffer *buffer, size_t bytes)
{
    memset(buffer->data, 'r', bytes);
    buffer->len = bytes;
    served->reply_payloads[served->reply_payload_count++] = buffer;
}

static void reply_check(struct wire_call *call, size_t bytes, bool is_shared)
{
    const struct buffer *reply = call->call.reply_payloads[0];
    assert_int_equal(call->call.reply_payload_count, 1);
    assert_int_equal(reply->len, bytes);
    assert_true(reply->data[0] == 'r' && memcmp(reply->data, reply->data + 1, bytes - 1) == 0);
    assert_int_equal(buffer_is_shared(reply), is_shared);
    rpc_call_release(&call->call);
}

static void a_reply_may_use_the_room_or_ignore_it(void **state)
{
    (void)state;
    client_open(ROLE_GATEWAY);
    for (unsigned uses_room = 0; uses_room < 2; uses_room++) {
        struct wire_call call = { .call.reply_bytes = PAYLOAD_BYTES };
        struct rpc_call *served = call_arrive(&call, RPC_NODE_SHARD_READ, 0);
        assert_non_null(served->reply_room);
        reply_with(served, uses_room ? buffer_ref(served->reply_room) : buffer_new(PAYLOAD_BYTES), PAYLOAD_BYTES - 5);
        call_end(&call, served);
        reply_check(&call, PAYLOAD_BYTES - 5, uses_room);
    }
}

static void a_late_answer_cannot_change_another_buffer(void **state)
{
    (void)state;
    client_open(ROLE_GATEWAY);
    struct wire_call call = { .call.reply_bytes = PAYLOAD_BYTES };
    struct rpc_call *served = call_arrive(&call, RPC_NODE_SHARD_READ, 0);
    wire_client_destroy(client);
    assert_int_equal(wire_call_wait(&call), ERRC_CANCELED);
    rpc_call_release(&call.call);
    const struct rpc_client_config config = wire_client_config(&world, tls, 7);
    client = rpc_client_create(&config);

    struct buffer *others[ROOMS_MAX];
    for (unsigned i = 0; i < ROOMS_MAX; i++) {
        others[i] = payload_new();
    }
    reply_with(served, buffer_ref(served->reply_room), PAYLOAD_BYTES);
    rpc_call_finish(served, ERRC_OK);
    for (unsigned i = 0; i < ROOMS_MAX; i++) {
        assert_null(memchr(others[i]->data, 'r', PAYLOAD_BYTES));
        buffer_unref(others[i]);
    }
    buffer_trim();
    buffer_idle_release();
    struct stat arena;
    assert_int_equal(fstat(buffer_arena_descriptor(), &arena), 0);
    assert_int_equal(arena.st_blocks, 0);
}

static void a_hung_server_holds_only_so_many_rooms(void **state)
{
    (void)state;
    static struct wire_call calls[ROOMS_MAX + 1];
    struct rpc_call *served[ROOMS_MAX + 1];
    client_open(ROLE_GATEWAY);
    for (unsigned i = 0; i <= ROOMS_MAX; i++) {
        calls[i] = (struct wire_call){ .call.reply_bytes = PAYLOAD_BYTES };
        served[i] = call_arrive(&calls[i], RPC_NODE_SHARD_READ, 0);
        assert_int_equal(served[i]->reply_room != NULL, i < ROOMS_MAX);
    }
    for (unsigned i = 0; i <= ROOMS_MAX; i++) {
        call_end(&calls[i], served[i]);
        rpc_call_release(&calls[i].call);
    }
    assert_true(room_is_offered());
}

static void only_a_gateway_shares(void **state)
{
    (void)state;
    client_open(ROLE_METADATA);
    assert_false(room_is_offered());
    assert_false(payload_is_shared(RPC_NODE_SHARD_WRITE));
}

static void nothing_is_shared_over_tcp(void **state)
{
    (void)state;
    assert_int_equal(setenv(LOCAL_SOCKET_VARIABLE, "off", 1), 0);
    client_open(ROLE_GATEWAY);
    assert_false(room_is_offered());
    assert_false(payload_is_shared(RPC_NODE_SHARD_WRITE));
}

/* A child listens, which makes it the peer. */
static bool descriptor_reaches_child(int namespaces)
{
    const int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0), fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    socklen_t len = sizeof(address);
    assert_int_equal(bind(listener, (struct sockaddr *)&address, sizeof(address.sun_family)), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &len), 0);
    const pid_t child = fork();
    if (child == 0) {
        if (unshare(namespaces) == 0 && listen(listener, 1) == 0) {
            (void)raise(SIGSTOP);
        }
        _exit(1);
    }
    int status;
    assert_int_equal(TEMP_FAILURE_RETRY(waitpid(child, &status, WUNTRACED)), child);
    const bool listens = WIFSTOPPED(status) && connect(fd, (struct sockaddr *)&address, len) == 0;
    const bool is_sent = listens && local_socket_send_descriptor(fd, buffer_arena_descriptor(), "x", 1);
    if (WIFSTOPPED(status)) {
        assert_true(kill(child, SIGKILL) == 0 && TEMP_FAILURE_RETRY(waitpid(child, &status, 0)) == child);
    }
    assert_true(close(listener) == 0 && close(fd) == 0);
    if (!listens) {
        skip(); /* this system allows no such namespace */
    }
    return is_sent;
}

static void a_peer_in_a_container_gets_no_memory(void **state)
{
    (void)state;
    assert_true(descriptor_reaches_child(0));
    assert_false(descriptor_reaches_child(geteuid() == 0 ? CLONE_NEWNS : CLONE_NEWUSER | CLONE_NEWNS));
}

static void a_file_that_can_shrink_is_not_mapped(void **state)
{
    (void)state;
    const int unsealed = memfd_create("test", MFD_CLOEXEC);
    assert_int_equal(ftruncate(unsealed, (off_t)BUFFER_ARENA_BYTES), 0);
    assert_null(peer_memory_open(unsealed));
    assert_null(peer_memory_open(-1));
}

static void a_place_must_lie_within_the_memory(void **state)
{
    (void)state;
    struct peer_memory *memory = peer_memory_open(dup(buffer_arena_descriptor()));
    assert_true(peer_memory_has(memory, BUFFER_ARENA_BYTES - 4096, 4096));
    assert_false(peer_memory_has(memory, BUFFER_ARENA_BYTES - 4096, 4097));
    assert_false(peer_memory_has(memory, UINT64_MAX, 2));
    assert_false(peer_memory_has(NULL, 0, 1));
    peer_memory_release(memory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_payload_is_not_copied, setup, teardown),
        cmocka_unit_test_setup_teardown(a_whole_shard_cannot_change_after_its_check, setup, teardown),
        cmocka_unit_test_setup_teardown(a_reply_may_use_the_room_or_ignore_it, setup, teardown),
        cmocka_unit_test_setup_teardown(a_late_answer_cannot_change_another_buffer, setup, teardown),
        cmocka_unit_test_setup_teardown(a_hung_server_holds_only_so_many_rooms, setup, teardown),
        cmocka_unit_test_setup_teardown(only_a_gateway_shares, setup, teardown),
        cmocka_unit_test_setup_teardown(nothing_is_shared_over_tcp, setup, teardown),
        cmocka_unit_test(a_peer_in_a_container_gets_no_memory),
        cmocka_unit_test(a_file_that_can_shrink_is_not_mapped),
        cmocka_unit_test(a_place_must_lie_within_the_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
