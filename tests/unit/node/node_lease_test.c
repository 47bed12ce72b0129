/*
 * Goal: a shard that is lent takes cells from the holder of its newest lease, and from nobody else.
 * Method: one node on a simulated machine; shards of two cells, so that writers can meet in the middle of one.
 */
#include "common/base/crc32c.h"
#include "common/messages/repair_messages.h"
#include "common/rpc/rpc_schema.h"
#include "tests/lib/node_client.h"
#include "tests/sim/lib/process_sim.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define CELL_BYTES 4096
#define HOST       3

static const struct test_shard shard = { .id = 1, .bytes = 2 * CELL_BYTES, .cell_bytes = CELL_BYTES };
static const struct rpc_peer a = { .role = ROLE_STORAGE_NODE, .node = { { 0xa } } }, b = { .role = ROLE_GATEWAY, .node = { { 0xb } } };
static const struct repair_lease first = { 3, 7 }, second = { 3, 8 }, next_leaders = { 4, 1 }, none = { 0, 0 };

static struct env_sim *sim;
static struct net_sim *net;
static struct node_sim *node;
static struct node_client client;

static void client_wait(struct node_client *waiting, atomic_bool *flag)
{
    (void)waiting;
    env_sim_run_until(sim, flag);
}

static int node_begin(void **state)
{
    (void)state;
    sim = env_sim_create(1, 0);
    net = net_sim_create(sim);
    struct env *env = env_sim_machine_add(sim, 64u << 20);
    node_sim_format(env, HOST, process_sim_disk(HOST, 0), 0);
    node = node_sim_open(net, HOST, env, process_sim_disk(HOST, 0), 0);
    env_sim_run_ms(sim, 100);
    client = (struct node_client){
        .node = node->node, .home = node->process.home, .cluster = process_sim_cluster(), .disk = node->disk, .wait = client_wait
    };
    return node->online ? 0 : 1;
}

static int node_end(void **state)
{
    (void)state;
    node_sim_close(node);
    while (!node->process.closed && env_sim_step(sim)) {
    }
    net_sim_destroy(net);
    process_sim_free(&node->process);
    env_sim_destroy(sim);
    return 0;
}

static enum errc send(uint16_t method, const struct rpc_peer *peer, struct enc *head, struct buffer *payload)
{
    struct rpc_call call = {
        .method = method, .head = enc_slice(head), .peer = peer, .payloads = { payload }, .payload_count = payload != NULL
    };
    enum errc rc = node_client_call(&client, &call);
    rpc_call_release(&call);
    buffer_unref(payload);
    enc_free(head);
    return rc;
}

static enum errc lend(struct repair_lease lease, const struct rpc_peer *holder)
{
    struct enc open = ENC_INIT;
    struct enc head = ENC_INIT;
    node_shard_open_encode(&open, &(struct node_shard_open){ client.disk, test_shard_header(&client, &shard) });
    node_shard_lend_encode(&head, &(struct node_shard_lend){ lease, holder->node, enc_slice(&open) });
    enc_free(&open);
    return send(RPC_NODE_SHARD_LEND, NULL, &head, NULL);
}

/* Without a lease by SHARD_WRITE. */
static enum errc fill(struct repair_lease lease, const struct rpc_peer *peer, uint32_t cell)
{
    uint8_t bytes[2 * CELL_BYTES];
    uint8_t crc[4];
    struct enc write = ENC_INIT;
    struct enc head = ENC_INIT;
    struct buffer *payload = buffer_new(CELL_BYTES);
    test_shard_fill(&shard, bytes);
    payload->len = CELL_BYTES;
    memcpy(payload->data, bytes + cell * CELL_BYTES, CELL_BYTES);
    store_le32(crc, crc32c(payload->data, CELL_BYTES));
    node_shard_write_encode(&write, &(struct node_shard_write){ client.disk, test_extent(shard.id), 1, cell, slice_of(crc, sizeof(crc)) });
    if (lease.count == 0) {
        return send(RPC_NODE_SHARD_WRITE, peer, &write, payload);
    }
    node_shard_fill_encode(&head, &(struct node_shard_fill){ lease, enc_slice(&write) });
    enc_free(&write);
    return send(RPC_NODE_SHARD_FILL, peer, &head, payload);
}

static enum errc commit(void)
{
    struct enc head = ENC_INIT;
    node_shard_commit_encode(&head, &(struct node_shard_commit){ client.disk, test_extent(shard.id), 1, slice_str("footer") });
    return send(RPC_NODE_SHARD_COMMIT, NULL, &head, NULL);
}

static enum errc cells_ask(uint16_t method, const struct rpc_peer *peer)
{
    struct enc head = ENC_INIT;
    node_shard_read_encode(&head, &(struct node_shard_read){ client.disk, test_extent(shard.id), 1, 0, 2, 0, 0, 0 });
    return send(method, peer, &head, NULL);
}

static void only_the_holder_fills(void **state)
{
    (void)state;
    assert_int_equal(fill(first, &a, 0), ERRC_NOT_FOUND);
    assert_int_equal(lend(first, &a), ERRC_OK);
    assert_int_equal(fill(first, &b, 0), ERRC_CONFLICT);
    assert_int_equal(fill(second, &a, 0), ERRC_CONFLICT);
    assert_int_equal(fill(none, &b, 0), ERRC_CONFLICT);
    assert_int_equal(fill(first, &a, 0), ERRC_OK);
    assert_int_equal(commit(), ERRC_INVALID);
    assert_int_equal(fill(first, NULL, 1), ERRC_OK);                     /* the node's own worker */
    assert_int_equal(node_client_read(&client, &shard), ERRC_NOT_FOUND); /* filled is not stored */
    assert_int_equal(commit(), ERRC_OK);
    assert_int_equal(fill(first, &a, 0), ERRC_NOT_FOUND);
    assert_int_equal(node_client_read(&client, &shard), ERRC_OK);
}

static void a_later_lease_shuts_out_the_one_before(void **state)
{
    (void)state;
    assert_int_equal(lend(first, &a), ERRC_OK);
    assert_int_equal(fill(first, &a, 0), ERRC_OK);
    assert_int_equal(lend(second, &a), ERRC_OK); /* the same worker: the number alone tells */
    assert_int_equal(fill(first, &a, 0), ERRC_CONFLICT);
    assert_int_equal(fill(second, &a, 0), ERRC_OK); /* from the start */
    assert_int_equal(lend(next_leaders, &b), ERRC_OK);
    assert_int_equal(lend(second, &a), ERRC_EXISTS); /* long on its way */
    assert_int_equal(lend(next_leaders, &a), ERRC_EXISTS);
    assert_int_equal(node_client_open(&client, &shard), ERRC_EXISTS);
    assert_int_equal(fill(next_leaders, &b, 0), ERRC_OK);
    assert_int_equal(fill(second, &a, 1), ERRC_CONFLICT);
    assert_int_equal(fill(next_leaders, &b, 1), ERRC_OK);
    assert_int_equal(node_client_opens(&client), 1);
    assert_int_equal(commit(), ERRC_OK);
    assert_int_equal(node_client_read(&client, &shard), ERRC_OK);
}

static void a_lease_opens_nothing_that_a_gateway_writes(void **state)
{
    (void)state;
    assert_int_equal(node_client_open(&client, &shard), ERRC_OK);
    assert_int_equal(fill(first, &a, 0), ERRC_CONFLICT);
    assert_int_equal(fill(none, &b, 0), ERRC_OK);
}

static void a_lent_shard_that_nobody_fills_goes(void **state)
{
    (void)state;
    const struct test_shard upload = { .id = 2, .bytes = CELL_BYTES, .cell_bytes = CELL_BYTES };
    assert_int_equal(node_client_open(&client, &upload), ERRC_OK);
    assert_int_equal(lend(first, &a), ERRC_OK);
    env_sim_run_ms(sim, 50000);
    assert_int_equal(fill(first, &a, 0), ERRC_OK);
    env_sim_run_ms(sim, 50000);
    assert_int_equal(node_client_opens(&client), 2);
    env_sim_run_ms(sim, 15000);
    assert_int_equal(node_client_opens(&client), 1);
    assert_int_equal(fill(first, &a, 1), ERRC_NOT_FOUND);
}

static void repairs_do_not_count_as_clients(void **state)
{
    (void)state;
    assert_int_equal(lend(first, &b), ERRC_OK);
    assert_int_equal(fill(first, &b, 0), ERRC_OK);
    assert_int_equal(fill(first, &b, 1), ERRC_OK);
    assert_int_equal(commit(), ERRC_OK);
    assert_int_equal(cells_ask(RPC_NODE_SHARD_FETCH, &b), ERRC_OK);
    assert_int_equal(node_served(node->node), 0);
    assert_int_equal(cells_ask(RPC_NODE_SHARD_READ, &b), ERRC_OK);
    assert_int_equal(node_served(node->node), 1);
}

static void a_stop_finishes_open_shards_and_refuses_new_ones(void **state)
{
    (void)state;
    const struct test_shard later = { .id = 2, .bytes = CELL_BYTES, .cell_bytes = CELL_BYTES };
    assert_int_equal(node_client_open(&client, &shard), ERRC_OK);
    node_refuse_new_shards(node->node);
    assert_int_equal(node_client_open(&client, &later), ERRC_UNAVAILABLE);
    assert_int_equal(node_client_put(&client, &later), ERRC_UNAVAILABLE);
    assert_int_equal(lend(first, &a), ERRC_UNAVAILABLE);
    for (uint32_t cell = 0; cell < 2; cell++) {
        env_sim_run_ms(sim, 6000);
        assert_true(node_has_uploads(node->node));
        assert_int_equal(fill(none, &b, cell), ERRC_OK);
    }
    assert_int_equal(commit(), ERRC_OK);
    assert_false(node_has_uploads(node->node));
    assert_int_equal(node_client_read(&client, &shard), ERRC_OK);
}

static void lent_and_abandoned_shards_do_not_delay_a_stop(void **state)
{
    (void)state;
    const struct test_shard abandoned = { .id = 2, .bytes = CELL_BYTES, .cell_bytes = CELL_BYTES };
    assert_int_equal(node_client_open(&client, &abandoned), ERRC_OK);
    env_sim_run_ms(sim, 11000);
    assert_int_equal(lend(first, &a), ERRC_OK);
    assert_int_equal(node_client_opens(&client), 2);
    assert_false(node_has_uploads(node->node));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_the_holder_fills, node_begin, node_end),
        cmocka_unit_test_setup_teardown(a_later_lease_shuts_out_the_one_before, node_begin, node_end),
        cmocka_unit_test_setup_teardown(a_lease_opens_nothing_that_a_gateway_writes, node_begin, node_end),
        cmocka_unit_test_setup_teardown(a_lent_shard_that_nobody_fills_goes, node_begin, node_end),
        cmocka_unit_test_setup_teardown(repairs_do_not_count_as_clients, node_begin, node_end),
        cmocka_unit_test_setup_teardown(a_stop_finishes_open_shards_and_refuses_new_ones, node_begin, node_end),
        cmocka_unit_test_setup_teardown(lent_and_abandoned_shards_do_not_delay_a_stop, node_begin, node_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
