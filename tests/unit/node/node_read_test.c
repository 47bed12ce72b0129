/*
 * Goal: only a gateway that asks again gets unchecked cells. Prefetches neither pile up nor hide a failing disk.
 *
 * Method: a real node, with a mock of the page cache and of the disk's faults for the cells of one shard.
 */
#include "common/base/bytes.h"
#include "common/base/crc32c.h"
#include "common/base/level.h"
#include "common/rpc/rpc_schema.h"
#include "tests/lib/env_fault.h"
#include "tests/lib/node_fixture.h"
#include "tests/lib/waiting.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define CELL_COUNT 15
#define CELL_BYTES (64u << 10)

static const struct test_shard shard = { .id = 1, .bytes = CELL_COUNT * CELL_BYTES, .cell_bytes = CELL_BYTES };

static struct node_fixture fixture;
static struct env_fault wrapper;
static const struct env_vt *inner_vt;
static atomic_bool is_cached, is_damaged, read_fails, read_hangs;

static enum errc mock_pread(struct env *env, struct env_file *file, void *target, size_t len, uint64_t offset, size_t *ret_len,
                            struct error *e)
{
    const enum errc rc = inner_vt->pread(env, file, target, len, offset, ret_len, e);
    if (rc != ERRC_OK || (len != shard.bytes && len != CELL_BYTES)) {
        return rc;
    }
    WAIT_UNTIL(!read_hangs);
    if (is_damaged) {
        *(uint8_t *)target ^= 1;
    }
    return read_fails ? error_set(e, ERRC_IO, "a mock failure") : ERRC_OK;
}

static enum errc mock_pread_nowait(struct env *env, struct env_file *file, void *target, size_t len, uint64_t offset, size_t *ret_len)
{
    return is_cached ? mock_pread(env, file, target, len, offset, ret_len, NULL) : ERRC_WOULD_BLOCK;
}

static int node_begin(void **state)
{
    static struct env_vt mock_vt;
    (void)state;
    env_fault_init(&wrapper, env_real(), NULL);
    inner_vt = wrapper.env.vt;
    mock_vt = *inner_vt;
    mock_vt.pread = mock_pread;
    mock_vt.pread_nowait = mock_pread_nowait;
    wrapper.env.vt = &mock_vt;
    node_fixture_init(&fixture, "/dev/shm", &wrapper.env);
    fixture.options.queue_bytes_max = 512u << 20; /* servers size it for their uploads */
    assert_int_equal(node_fixture_start(&fixture), DISK_ONLINE);
    assert_int_equal(node_client_put(&fixture.client, &shard), ERRC_OK);
    assert_int_equal(node_client_read(&fixture.client, &shard), ERRC_OK);
    return 0;
}

static int node_end(void **state)
{
    (void)state;
    is_cached = is_damaged = read_fails = read_hangs = false;
    node_fixture_done(&fixture);
    return 0;
}

static enum errc cells_ask(uint16_t method, const struct rpc_peer *peer)
{
    const struct shard_header header = test_shard_header(&fixture.client, &shard);
    const struct node_shard_read message = {
        .disk = fixture.client.disk, .extent = header.extent, .index = header.index, .cell_count = CELL_COUNT
    };
    struct enc head = ENC_INIT;
    node_shard_read_encode(&head, &message);
    struct rpc_call call = { .method = method, .head = enc_slice(&head), .peer = peer };
    const enum errc rc = node_client_call(&fixture.client, &call);
    assert_false(is_damaged && call.reply_checked);
    rpc_call_release(&call);
    enc_free(&head);
    return rc;
}

static void only_a_new_gateway_gets_unchecked_cells(void **state)
{
    (void)state;
    const struct rpc_peer gateway = { .role = ROLE_GATEWAY, .level = 11 };
    is_cached = is_damaged = true;
    assert_int_equal(cells_ask(RPC_NODE_SHARD_READ, &gateway), ERRC_OK);
    assert_int_equal(cells_ask(RPC_NODE_SHARD_FETCH, &gateway), ERRC_CORRUPT);
    assert_int_equal(cells_ask(RPC_NODE_SHARD_READ, &(struct rpc_peer){ .role = ROLE_GATEWAY, .level = 10 }), ERRC_CORRUPT);
    assert_int_equal(cells_ask(RPC_NODE_SHARD_READ, &(struct rpc_peer){ .role = ROLE_METADATA, .level = 11 }), ERRC_CORRUPT);
    assert_int_equal(cells_ask(RPC_NODE_SHARD_READ, NULL), ERRC_CORRUPT);
    is_cached = false;
    assert_int_equal(cells_ask(RPC_NODE_SHARD_READ, &gateway), ERRC_CORRUPT);
}

static enum errc part_ask(uint32_t offset, uint32_t bytes)
{
    const struct shard_header header = test_shard_header(&fixture.client, &shard);
    const struct node_shard_read message = { .disk = fixture.client.disk,
                                             .extent = header.extent,
                                             .index = header.index,
                                             .first_cell = 2,
                                             .cell_count = 1,
                                             .part_offset = offset,
                                             .part_bytes = bytes };
    struct enc head = ENC_INIT;
    node_shard_read_encode(&head, &message);
    const struct rpc_peer gateway = { .role = ROLE_GATEWAY, .level = LEVEL_CELL_PARTS };
    struct rpc_call call = { .method = RPC_NODE_SHARD_READ, .head = enc_slice(&head), .peer = &gateway };
    const enum errc rc = node_client_call(&fixture.client, &call);
    if (rc == ERRC_OK) {
        struct node_shard_read_reply reply;
        assert_int_equal(node_shard_read_reply_decode(enc_slice(&call.reply), &reply), ERRC_OK);
        assert_int_equal(call.reply_payloads[0]->len, bytes);
        assert_int_equal(load_le32(reply.cell_crcs.data), crc32c(call.reply_payloads[0]->data, bytes));
        assert_false(call.reply_checked);
    }
    rpc_call_release(&call);
    enc_free(&head);
    return rc;
}

static void a_part_is_served_only_from_a_sound_cell(void **state)
{
    (void)state;
    for (unsigned cached = 0; cached < 2; cached++) {
        is_cached = cached;
        is_damaged = false;
        assert_int_equal(part_ask(CELL_BYTES - 4096, 4096), ERRC_OK);
        assert_int_equal(part_ask(CELL_BYTES - 4096, 4097), ERRC_INVALID);
        assert_int_equal(part_ask(UINT32_MAX, 2), ERRC_INVALID);
        is_damaged = true;
        assert_int_equal(part_ask(0, 4096), ERRC_CORRUPT);
        assert_int_equal(part_ask(4096, 4096), ERRC_CORRUPT);
    }
}

static void few_prefetches_wait_ahead_of_a_repair(void **state)
{
    (void)state;
    unsigned accepted_count = 0;
    read_hangs = true;
    for (unsigned i = 0; i < 100; i++) {
        accepted_count += cells_ask(RPC_NODE_SHARD_PREFETCH, NULL) == ERRC_OK;
    }
    assert_in_range(accepted_count, 4, 8);
    read_hangs = false;
    assert_int_equal(cells_ask(RPC_NODE_SHARD_FETCH, NULL), ERRC_OK);
    assert_int_equal(cells_ask(RPC_NODE_SHARD_PREFETCH, NULL), ERRC_OK);
}

static void a_failed_prefetch_fences(void **state)
{
    (void)state;
    read_fails = true;
    assert_int_equal(cells_ask(RPC_NODE_SHARD_PREFETCH, NULL), ERRC_OK);
    (void)node_client_name(&fixture.client, RPC_NODE_SHARD_VERIFY, shard.id + 1); /* runs after the prefetch, and reads no cells */
    assert_int_equal(node_disk_state(fixture.client.node, fixture.client.disk), DISK_FENCED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_a_new_gateway_gets_unchecked_cells, node_begin, node_end),
        cmocka_unit_test_setup_teardown(a_part_is_served_only_from_a_sound_cell, node_begin, node_end),
        cmocka_unit_test_setup_teardown(few_prefetches_wait_ahead_of_a_repair, node_begin, node_end),
        cmocka_unit_test_setup_teardown(a_failed_prefetch_fences, node_begin, node_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
