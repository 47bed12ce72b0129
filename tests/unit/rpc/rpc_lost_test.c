/*
 * Deadlines, lost connections, peers that fall silent: what a caller is told, and what is done twice.
 */
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/local_socket.h"
#include "tests/lib/waiting.h"
#include "tests/lib/wire_raw.h"
#include "tests/lib/wire_world.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#define LATE_HEAD_BYTES (1u << 20) /* more than a receiver's kernel takes of a connection that nobody reads */

static struct wire_world world;
static struct raw_proxy proxy;
static struct tls_context *tls;
static struct rpc_client *client;

static void open_with(struct env *env, uint32_t connect_ms)
{
    wire_world_open(&world, ROLE_STORAGE_NODE, NULL);
    raw_proxy_open(&proxy, world.address);
    tls = wire_context(&world.ca, ROLE_GATEWAY, 7, -10, 3600);
    struct rpc_client_config config = wire_client_config(&world, tls, 7);
    config.address = proxy.address;
    config.env = env;
    config.connect_ms = connect_ms;
    client = rpc_client_create(&config);
}

static int open_world(void **state)
{
    (void)state;
    open_with(env_real(), NEVER_MS);
    return 0;
}

static atomic_uint_fast64_t client_now_ns;

static uint64_t client_clock(struct env *env)
{
    (void)env;
    return atomic_load(&client_now_ns);
}

/* The client's clock, by which it pauses between attempts, moves only when the test moves it. Timers run as always. */
static int open_impatient_world(void **state)
{
    static struct env_vt vt;
    static struct env env = { .vt = &vt };
    (void)state;
    vt = *env_real()->vt;
    vt.now_ns = client_clock;
    atomic_store(&client_now_ns, env_now_ns(env_real()));
    open_with(&env, 1000);
    return 0;
}

static int close_world(void **state)
{
    (void)state;
    wire_client_destroy(client);
    wire_world_release(&world);
    wire_world_close(&world);
    raw_proxy_stop(&proxy);
    raw_proxy_close(&proxy);
    tls_context_destroy(tls);
    return 0;
}

static void await_calls(unsigned count)
{
    WAIT_UNTIL(atomic_load(&world.calls) >= count);
    assert_int_equal(atomic_load(&world.calls), count);
}

/* A call is held, its connection is cut: the status, or it is held again. */
static void cut(uint16_t method, bool repeats)
{
    struct wire_call call = { 0 };
    unsigned before = atomic_load(&world.calls);
    wire_call_start(&call, &world, client, method, "hold", 30000);
    await_calls(before + 1);
    raw_proxy_cut(&proxy);
    if (repeats) {
        await_calls(before + 2);
        wire_world_release(&world);
        assert_int_equal(wire_call_wait(&call), ERRC_OK);
        assert_true(slice_equal_str(enc_slice(&call.call.reply), "hold"));
    } else {
        assert_int_equal(wire_call_wait(&call), ERRC_TIMEOUT);
        assert_non_null(strstr(call.call.error.text, "lost before an answer"));
        assert_int_equal(atomic_load(&world.calls), before + 1);
        wire_world_release(&world);
    }
    rpc_call_release(&call.call);
}

static void retry_classes(void **state)
{
    static const struct {
        uint16_t method;
        bool repeats;
    } calls[] = {
        { RPC_NODE_SHARD_READ, true },    /* SAFE, bulk */
        { RPC_NODE_SHARD_STAT, true },    /* SAFE, small */
        { RPC_NODE_SHARD_FREE, true },    /* SAME */
        { RPC_NODE_SHARD_COMMIT, false }, /* ONCE */
        { RPC_NODE_SHARD_PUT, false },    /* ONCE */
        { RPC_META_PROPOSE, false },      /* ONCE */
    };
    for (size_t i = 0; i < sizeof(calls) / sizeof(calls[0]); i++) {
        cut(calls[i].method, calls[i].repeats);
        struct rpc_client_status status;
        rpc_client_status(client, &status);
        assert_int_equal(status.repeats, calls[i].repeats);
        /* A cut also ends the idle connections. The next call must not be sent on one whose end the client has yet to notice. */
        (void)close_world(state);
        (void)open_world(state);
    }
}

/* Repeated once, not twice. */
static void one_repeat(void **state)
{
    (void)state;
    struct wire_call call = { 0 };
    wire_call_start(&call, &world, client, RPC_NODE_SHARD_STAT, "hold", 30000);
    await_calls(1);
    raw_proxy_cut(&proxy);
    await_calls(2);
    raw_proxy_cut(&proxy);
    assert_int_equal(wire_call_wait(&call), ERRC_TIMEOUT);
    assert_int_equal(atomic_load(&world.calls), 2);
    rpc_call_release(&call.call);
}

static void server_killed(void **state)
{
    (void)state;
    struct wire_call calls[2] = { 0 };
    struct error e = ERROR_INIT;
    sem_t stopped;
    wire_call_start(&calls[0], &world, client, RPC_NODE_SHARD_COMMIT, "hold", 30000);
    wire_call_start(&calls[1], &world, client, RPC_NODE_SHARD_STAT, "hold", 30000);
    await_calls(2);
    (void)sem_init(&stopped, 0, 0);
    rpc_server_stop(world.server, 0, wire_wake, &stopped); /* closes at once */
    raw_proxy_stop(&proxy);
    assert_int_equal(wire_call_wait(&calls[0]), ERRC_TIMEOUT);
    assert_int_equal(wire_call_wait(&calls[1]), ERRC_TIMEOUT); /* it was sent, and could not be sent again */
    assert_int_equal(wire_call_once(&world, client, RPC_NODE_SHARD_STAT, "e", &e), ERRC_UNAVAILABLE);
    assert_non_null(strstr(e.text, proxy.address));
    wire_world_release(&world);
    assert_int_equal(TEMP_FAILURE_RETRY(sem_wait(&stopped)), 0);
    (void)sem_destroy(&stopped);
    rpc_server_destroy(world.server);
    world.server = NULL;
    raw_proxy_close(&proxy);
    raw_proxy_open(&proxy, world.address); /* for close_world() */
}

static void deadlines(void **state)
{
    (void)state;
    struct wire_call call = { 0 };
    wire_call_start(&call, &world, client, RPC_NODE_SHARD_STAT, "hold", 2000); /* long enough to be sent on a busy machine */
    assert_int_equal(wire_call_wait(&call), ERRC_TIMEOUT); /* sent, outcome unknown */
    assert_non_null(strstr(call.call.error.text, "no response"));
    assert_in_range(atomic_load(&world.last_deadline_ms), 1, 2000);
    wire_world_release(&world); /* an answer for nobody */
    assert_int_equal(wire_call_once(&world, client, RPC_NODE_SHARD_STAT, "e", NULL), ERRC_OK);

    struct wire_call late = { 0 };
    late.call.deadline_ns = 1; /* long ago */
    wire_call_start(&late, &world, client, RPC_NODE_SHARD_STAT, "e", 0);
    assert_int_equal(wire_call_wait(&late), ERRC_UNAVAILABLE);
    assert_int_equal(atomic_load(&world.calls), 2);
}

/* Nothing comes back any more: the call times out, and what follows takes another connection. */
static void silent_connection(void **state)
{
    (void)state;
    struct wire_call call = { 0 };
    assert_int_equal(wire_call_once(&world, client, RPC_NODE_SHARD_STAT, "e", NULL), ERRC_OK);
    assert_int_equal(atomic_load(&proxy.accepted), 1);
    atomic_store(&proxy.frozen, true);
    wire_call_start(&call, &world, client, RPC_NODE_SHARD_STAT, "e", 200);
    assert_int_equal(wire_call_wait(&call), ERRC_TIMEOUT);
    struct wire_call blocked = { 0 };
    wire_call_start(&blocked, &world, client, RPC_NODE_SHARD_STAT, "e", 200);
    assert_int_equal(wire_call_wait(&blocked), ERRC_UNAVAILABLE); /* the new connection gets no further: not sent */
    WAIT_UNTIL(atomic_load(&proxy.accepted) >= 2);
    atomic_store(&proxy.frozen, false);
    assert_int_equal(wire_call_once(&world, client, RPC_NODE_SHARD_STAT, "e", NULL), ERRC_OK);
    assert_int_equal(atomic_load(&proxy.accepted), 2);
}

/* Like Raft's messages, each call begins while an earlier one of its order is unanswered. */
static void ordered_small_calls_leave_a_silent_connection(void **state)
{
    (void)state;
    struct wire_call earlier = { .call.order = 1 }, expiring = { .call.order = 1 }, later = { .call.order = 1 };
    wire_call_start(&earlier, &world, client, RPC_NODE_SHARD_STAT, "hold", NEVER_MS);
    await_calls(1);
    wire_call_start(&expiring, &world, client, RPC_NODE_SHARD_STAT, "hold", 200);
    assert_int_equal(wire_call_wait(&expiring), ERRC_TIMEOUT);
    wire_call_start(&later, &world, client, RPC_NODE_SHARD_STAT, "e", NEVER_MS);
    assert_int_equal(wire_call_wait(&later), ERRC_OK);
    assert_int_equal(atomic_load(&proxy.accepted), 2);
    wire_world_release(&world);
    assert_int_equal(wire_call_wait(&earlier), ERRC_OK);
    rpc_call_release(&earlier.call);
    rpc_call_release(&later.call);
}

/* What no caller waits for any more does not reach the peer when the network is back: it may have been repeated elsewhere since,
 * and others have gone on from there. */
static void nothing_arrives_late(void **state)
{
    (void)state;
    struct wire_call call = { 0 };
    char *head = mem_zalloc(LATE_HEAD_BYTES + 1);
    memset(head, 'e', LATE_HEAD_BYTES);
    assert_int_equal(wire_call_once(&world, client, RPC_META_PROPOSE, "e", NULL), ERRC_OK);
    atomic_store(&proxy.frozen, true);
    wire_call_start(&call, &world, client, RPC_META_PROPOSE, head, 300);
    assert_int_equal(wire_call_wait(&call), ERRC_TIMEOUT);
    wire_world_run_loops(&world, 20);
    atomic_store(&proxy.frozen, false);
    assert_int_equal(wire_call_once(&world, client, RPC_META_PROPOSE, "e", NULL), ERRC_OK);
    WAIT_UNTIL(atomic_load(&proxy.ended) > 0);
    wire_world_run_loops(&world, 100);
    assert_int_equal(atomic_load(&world.calls), 2);
    mem_free(head);
}

/* The connection has broken and still says so to its peer: a call begun now was never sent, and is once there is another. */
static void broken_connection(void **state)
{
    (void)state;
    struct wire_call call = { 0 };
    assert_int_equal(wire_call_once(&world, client, RPC_NODE_SHARD_COMMIT, "e", NULL), ERRC_OK);
    atomic_store(&proxy.frozen, true); /* the peer does not answer the end, which so takes TLS_LINGER_MS */
    raw_proxy_spoil(&proxy);
    wire_world_run_loops(&world, 20);
    wire_call_start(&call, &world, client, RPC_NODE_SHARD_COMMIT, "e", 10000); /* ONCE */
    wire_world_run_loops(&world, 20);
    atomic_store(&proxy.frozen, false);
    assert_int_equal(wire_call_wait(&call), ERRC_OK);
    assert_int_equal(atomic_load(&world.calls), 2);
    assert_int_equal(atomic_load(&proxy.accepted), 2);
    rpc_call_release(&call.call);
}

/* Somebody listens and says nothing: the attempt ends after connect_ms, and calls fail at once until the next. */
static void no_handshake(void **state)
{
    (void)state;
    struct error e = ERROR_INIT;
    atomic_store(&proxy.frozen, true);
    assert_int_equal(wire_call_once(&world, client, RPC_NODE_SHARD_STAT, "e", &e), ERRC_UNAVAILABLE);
    assert_non_null(strstr(e.text, "no connection within 1000 ms"));
    error_clear(&e);
    assert_int_equal(wire_call_once(&world, client, RPC_NODE_SHARD_STAT, "e", &e), ERRC_UNAVAILABLE);
    atomic_store(&proxy.frozen, false);
    atomic_fetch_add(&client_now_ns, RPC_BACKOFF_MS_MIN * UINT64_C(1000000)); /* the first pause */
    assert_int_equal(wire_call_once(&world, client, RPC_NODE_SHARD_STAT, "e", NULL), ERRC_OK);
    assert_int_equal(atomic_load(&proxy.accepted), 1); /* the second attempt has continued the first one's handshake */
}

/* Whatever has accepted the connection may never answer on it. */
static void a_handshake_gets_three_attempts(void **state)
{
    (void)state;
    atomic_store(&proxy.frozen, true);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(wire_call_once(&world, client, RPC_NODE_SHARD_STAT, "e", NULL), ERRC_UNAVAILABLE);
        atomic_fetch_add(&client_now_ns, RPC_BACKOFF_MS_MAX * UINT64_C(1000000));
    }
    atomic_store(&proxy.frozen, false);
    assert_int_equal(wire_call_once(&world, client, RPC_NODE_SHARD_STAT, "e", NULL), ERRC_OK);
    assert_int_equal(atomic_load(&proxy.accepted), 2);
}

static void a_move_ends_the_handshake_with_the_old_address(void **state)
{
    (void)state;
    struct wire_call call = { 0 };
    atomic_store(&proxy.frozen, true);
    wire_call_start(&call, &world, client, RPC_NODE_SHARD_STAT, "e", 0);
    wire_world_run_loops(&world, 2);
    rpc_client_move(client, world.address);
    assert_int_equal(wire_call_wait(&call), ERRC_OK);
    rpc_call_release(&call.call);
    atomic_store(&proxy.frozen, false);
}

#define STALL_MS       20000
#define TRANSFERS      16
#define TRANSFER_BYTES (1u << 20)

static void transfers_start(struct wire_call calls[TRANSFERS], struct buffer *payload)
{
    memset(payload->data, 0, TRANSFER_BYTES);
    payload->len = TRANSFER_BYTES;
    assert_int_equal(wire_call_once(&world, client, RPC_NODE_SHARD_WRITE, "e", NULL), ERRC_OK);
    atomic_store(&proxy.frozen, true);
    wire_world_run_loops(&world, 2);
    for (unsigned i = 0; i < TRANSFERS; i++) {
        calls[i].call = (struct rpc_call){ .payloads = { payload }, .payload_count = 1, .order = 1, .progress.stall_ms = STALL_MS };
        wire_call_start(&calls[i], &world, client, RPC_NODE_SHARD_WRITE, "e", 1);
    }
}

/* By the client's clock, the link carries 500 kB a second. The pause lets the client's timers see that. */
static void link_crawl(size_t bytes)
{
    atomic_fetch_add(&client_now_ns, bytes * 2000);
    (void)usleep((useconds_t)(bytes / 32));
}

static void a_queue_that_moves_is_no_timeout(void **state)
{
    (void)state;
    struct wire_call calls[TRANSFERS];
    struct buffer *payload = buffer_new(TRANSFER_BYTES);
    const uint64_t began_ns = atomic_load(&client_now_ns);
    transfers_start(calls, payload);
    atomic_store(&proxy.on_forward, link_crawl);
    atomic_store(&proxy.frozen, false);
    for (unsigned i = 0; i < TRANSFERS; i++) {
        assert_int_equal(wire_call_wait(&calls[i]), ERRC_OK);
        rpc_call_release(&calls[i].call);
    }
    assert_true(atomic_load(&client_now_ns) - began_ns > 3 * STALL_MS * UINT64_C(1000000));
    buffer_unref(payload);
}

static bool ends_as_time_passes(void)
{
    struct rpc_client_status status;
    atomic_fetch_add(&client_now_ns, UINT64_C(1000000000));
    rpc_client_status(client, &status);
    return status.calls == 0;
}

static void a_queue_that_stands_still_times_out(void **state)
{
    (void)state;
    struct wire_call calls[TRANSFERS];
    struct buffer *payload = buffer_new(TRANSFER_BYTES);
    transfers_start(calls, payload);
    atomic_store(&calls[TRANSFERS - 2].call.progress.is_abandoned, true);
    assert_int_equal(wire_call_wait(&calls[TRANSFERS - 2]), ERRC_CANCELED);
    WAIT_UNTIL(ends_as_time_passes());
    assert_int_equal(wire_call_wait(&calls[0]), ERRC_TIMEOUT);
    assert_int_equal(wire_call_wait(&calls[TRANSFERS - 1]), ERRC_UNAVAILABLE); /* never sent */
    assert_int_equal(atomic_load(&calls[TRANSFERS - 1].call.progress.transit), RPC_TRANSIT_BLOCKED);
    wire_world_run_loops(&world, 2);
    buffer_unref(payload);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, open_world, close_world)
    const struct CMUnitTest tests[] = {
        TEST(retry_classes),
        TEST(one_repeat),
        TEST(server_killed),
        TEST(deadlines),
        TEST(silent_connection),
        TEST(ordered_small_calls_leave_a_silent_connection),
        cmocka_unit_test_setup_teardown(no_handshake, open_impatient_world, close_world),
        cmocka_unit_test_setup_teardown(a_handshake_gets_three_attempts, open_impatient_world, close_world),
        TEST(a_move_ends_the_handshake_with_the_old_address),
        TEST(broken_connection),
        TEST(nothing_arrives_late),
        cmocka_unit_test_setup_teardown(a_queue_that_moves_is_no_timeout, open_impatient_world, close_world),
        cmocka_unit_test_setup_teardown(a_queue_that_stands_still_times_out, open_impatient_world, close_world),
    };
    const int local_failures = cmocka_run_group_tests_name("Unix sockets", tests, NULL, NULL);
    (void)setenv(LOCAL_SOCKET_VARIABLE, "off", 1);
    return local_failures + cmocka_run_group_tests_name("TCP", tests, NULL, NULL);
}
