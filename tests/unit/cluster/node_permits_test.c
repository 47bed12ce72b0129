/*
 * Goal: a storage node reads at another one what the leader has let it, and only the leader lets it.
 * Method: fence and permits as a node has them, in front of a channel that says OK.
 */
#include "common/messages/node_messages.h"
#include "common/rpc/rpc_schema.h"
#include "server/cluster/node_fence.h"
#include "server/cluster/node_permits.h"
#include "tests/lib/turn_env.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const struct rpc_peer leader = { .role = ROLE_METADATA, .node = { { 1 } } }, deposed = { .role = ROLE_METADATA, .node = { { 2 } } };
static const struct rpc_peer a = { .role = ROLE_STORAGE_NODE, .node = { { 0xa } } }, b = { .role = ROLE_STORAGE_NODE, .node = { { 0xb } } };
static const struct rpc_peer gateway = { .role = ROLE_GATEWAY, .node = { { 0xc } } };

static struct turn_env env;
static struct node_permits permits;
static struct node_fence fence;

static void on_call(struct rpc_channel *channel, struct rpc_call *call)
{
    (void)channel;
    rpc_call_finish(call, ERRC_OK);
}

static void on_done(struct rpc_call *call)
{
    (void)call;
}

static int begin(void **state)
{
    static const struct rpc_channel_vt vt = { on_call };
    static struct rpc_channel node = { &vt };
    (void)state;
    turn_env_init(&env);
    node_permits_init(&permits, &env.env, &node);
    node_fence_init(&fence, &permits.channel, NULL);
    node_fence_heard(&fence, leader.node, true, 1);
    return 0;
}

static enum errc send(uint16_t method, const struct rpc_peer *peer, struct enc *head)
{
    struct rpc_call call = { .method = method, .head = enc_slice(head), .peer = peer, .reply_to = &env.executor.executor, .done = on_done };
    rpc_call_start(&fence.channel, &call);
    assert_int_equal(turn_env_drain(&env), 1);
    enc_free(head);
    return call.status;
}

static enum errc permit(const struct rpc_peer *from, uint8_t place, const struct rpc_peer *holder, uint8_t extent)
{
    struct enc head = ENC_INIT;
    node_shard_permit_encode(&head, &(struct node_shard_permit){ place, holder->node, { { extent } } });
    return send(RPC_NODE_SHARD_PERMIT, from, &head);
}

static enum errc fetch(const struct rpc_peer *from, uint8_t extent)
{
    struct enc head = ENC_INIT;
    node_shard_read_encode(&head, &(struct node_shard_read){ .extent = { { extent } }, .cell_count = 1 });
    return send(RPC_NODE_SHARD_FETCH, from, &head);
}

static void a_permit_is_for_one_node_and_one_extent(void **state)
{
    (void)state;
    struct enc nonsense = ENC_INIT;
    assert_int_equal(fetch(&a, 7), ERRC_DENIED);
    assert_int_equal(fetch(&gateway, 7), ERRC_OK);
    assert_int_equal(permit(&leader, 255, &a, 7), ERRC_OK);
    assert_int_equal(fetch(&a, 7), ERRC_OK);
    assert_int_equal(fetch(&a, 8), ERRC_DENIED);
    assert_int_equal(fetch(&b, 7), ERRC_DENIED);
    assert_int_equal(send(RPC_NODE_SHARD_FETCH, &a, &nonsense), ERRC_DENIED);
    assert_int_equal(send(RPC_NODE_SHARD_PERMIT, &leader, &nonsense), ERRC_CORRUPT);
}

static void a_permit_ends(void **state)
{
    (void)state;
    assert_int_equal(permit(&leader, 0, &a, 7), ERRC_OK);
    assert_int_equal(permit(&leader, 1, &a, 8), ERRC_OK);
    assert_int_equal(permit(&leader, 0, &b, 9), ERRC_OK);
    assert_int_equal(fetch(&a, 7), ERRC_DENIED);
    env.now_ns += (REPAIR_LEASE_MS_MAX - 1) * UINT64_C(1000000);
    assert_int_equal(fetch(&a, 8), ERRC_OK);
    env.now_ns += 1000000;
    assert_int_equal(fetch(&a, 8), ERRC_DENIED);
}

static void one_that_led_gives_no_lease(void **state)
{
    (void)state;
    struct enc head = ENC_INIT;
    assert_int_equal(permit(&deposed, 0, &a, 7), ERRC_UNAVAILABLE);
    assert_int_equal(fetch(&a, 7), ERRC_DENIED);
    assert_int_equal(send(RPC_NODE_SHARD_LEND, &deposed, &head), ERRC_UNAVAILABLE);
    assert_int_equal(send(RPC_NODE_SHARD_FILL, &deposed, &head), ERRC_UNAVAILABLE);
    assert_int_equal(send(RPC_NODE_SHARD_LEND, &leader, &head), ERRC_OK);
    assert_int_equal(send(RPC_NODE_SHARD_FILL, &a, &head), ERRC_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_permit_is_for_one_node_and_one_extent, begin),
        cmocka_unit_test_setup(a_permit_ends, begin),
        cmocka_unit_test_setup(one_that_led_gives_no_lease, begin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
