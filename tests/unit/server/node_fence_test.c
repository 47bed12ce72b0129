/*
 * Goal: a storage node changes shards for the voter that leads and for no other one, whatever arrives late.
 * Method: a node that counts the calls it gets, behind the fence.
 */
#include "common/rpc/rpc_schema.h"
#include "server/cluster/node_fence.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static unsigned calls;
static struct node_fence fence;
static const struct node_id a = { { 0xa } }, b = { { 0xb } };

static void on_call(struct rpc_channel *channel, struct rpc_call *call)
{
    (void)channel;
    calls++;
    call->status = ERRC_OK;
}

static const struct rpc_channel_vt node_vt = { on_call };
static struct rpc_channel node = { &node_vt };

/* rpc_call_finish() posts `done` here. */
static void post(struct executor *executor, struct task *task)
{
    (void)executor;
    (void)task;
}

static const struct executor_vt executor_vt = { .post = post };
static struct executor executor = { .vt = &executor_vt };

/* Did it reach the node? */
static bool passes(uint16_t method, uint8_t role, struct node_id from)
{
    const struct rpc_peer peer = { .role = role, .node = from };
    struct rpc_call call = { .method = method, .peer = &peer, .reply_to = &executor };
    unsigned before = calls;
    rpc_call_start(&fence.channel, &call);
    assert_int_equal(call.status, calls > before ? ERRC_OK : ERRC_UNAVAILABLE);
    return calls > before;
}

static void nobody_before_one_leads(void **state)
{
    (void)state;
    node_fence_init(&fence, &node, NULL);
    assert_false(passes(RPC_NODE_SHARD_FREE, ROLE_METADATA, a));
    node_fence_heard(&fence, b, false, 5);
    assert_false(passes(RPC_NODE_SHARD_FREE, ROLE_METADATA, b));
    node_fence_heard(&fence, a, true, 5);
    assert_true(passes(RPC_NODE_SHARD_FREE, ROLE_METADATA, a));
}

static void only_the_leader(void **state)
{
    const uint16_t changes[] = { RPC_NODE_SHARD_PUT, RPC_NODE_SHARD_OPEN, RPC_NODE_SHARD_WRITE, RPC_NODE_SHARD_COMMIT,
                                 RPC_NODE_SHARD_ABORT, RPC_NODE_SHARD_FREE };
    (void)state;
    node_fence_init(&fence, &node, NULL);
    node_fence_heard(&fence, a, true, 5);
    for (unsigned i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
        assert_true(passes(changes[i], ROLE_METADATA, a));
        assert_false(passes(changes[i], ROLE_METADATA, b));
        assert_true(passes(changes[i], ROLE_GATEWAY, b));
    }
    assert_true(passes(RPC_NODE_SHARD_READ, ROLE_METADATA, b));
    assert_true(passes(RPC_NODE_DISK_STATUS, ROLE_METADATA, b));
}

static void one_that_led(void **state)
{
    (void)state;
    node_fence_init(&fence, &node, NULL);
    node_fence_heard(&fence, a, true, 5);
    node_fence_heard(&fence, b, true, 7);
    node_fence_heard(&fence, a, true, 6); /* on its way for long */
    assert_false(passes(RPC_NODE_SHARD_FREE, ROLE_METADATA, a));
    assert_true(passes(RPC_NODE_SHARD_FREE, ROLE_METADATA, b));
    node_fence_heard(&fence, a, false, 8);
    assert_true(passes(RPC_NODE_SHARD_FREE, ROLE_METADATA, b));
    node_fence_heard(&fence, b, false, 8);
    assert_false(passes(RPC_NODE_SHARD_FREE, ROLE_METADATA, b));
}

static void on_call_guarded(struct rpc_channel *channel, struct rpc_call *call)
{
    assert_int_not_equal(pthread_mutex_trylock(&fence.guard), 0);
    on_call(channel, call);
}

static void the_leader_stays_until_its_change_is_queued(void **state)
{
    static const struct rpc_channel_vt guarded_vt = { on_call_guarded };
    static struct rpc_channel guarded = { &guarded_vt };
    (void)state;
    node_fence_init(&fence, &guarded, NULL);
    node_fence_heard(&fence, a, true, 5);
    assert_true(passes(RPC_NODE_SHARD_FREE, ROLE_METADATA, a));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nobody_before_one_leads),
        cmocka_unit_test(only_the_leader),
        cmocka_unit_test(one_that_led),
        cmocka_unit_test(the_leader_stays_until_its_change_is_queued),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
