/*
 * Goal: a hard disk is read in long runs and no further than the caller wants. Its log writes medium frames into blocks that were
 * written before, so that the file system has no journal to commit.
 *
 * Method: a real node behind a mock of the page cache, which is always empty, and which records the reads and writes.
 */
#include "common/rpc/rpc_schema.h"
#include "tests/lib/env_fault.h"
#include "tests/lib/node_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define CELL_BYTES (128u << 10)
#define MIB        (1u << 20)

static const struct test_shard long_shard = { .id = 1, .bytes = 16 * MIB, .cell_bytes = CELL_BYTES };

static struct node_fixture fixture;
static struct env_fault wrapper;
static const struct env_vt *inner_vt;
static _Atomic uint64_t read_bytes, written_bytes, written_end, growing_syncs, syncs;
static atomic_bool has_grown;

static enum errc mock_pread(struct env *env, struct env_file *file, void *target, size_t len, uint64_t offset, size_t *ret_len,
                            struct error *e)
{
    read_bytes += len >= CELL_BYTES ? len : 0;
    return inner_vt->pread(env, file, target, len, offset, ret_len, e);
}

static enum errc mock_pread_nowait(struct env *env, struct env_file *file, void *target, size_t len, uint64_t offset, size_t *ret_len)
{
    (void)env, (void)file, (void)target, (void)len, (void)offset;
    *ret_len = 0;
    return ERRC_WOULD_BLOCK;
}

static enum errc mock_pwritev(struct env *env, struct env_file *file, const struct iovec *parts, unsigned count, uint64_t offset,
                              struct error *e)
{
    uint64_t end = offset;
    for (unsigned i = 0; i < count; i++) {
        end += parts[i].iov_len;
    }
    written_bytes += end - offset;
    if (offset == 0 || end > written_end) { /* a new segment, or blocks that were never written */
        written_end = end;
        has_grown = true;
    }
    return inner_vt->pwritev(env, file, parts, count, offset, e);
}

static enum errc mock_fdatasync(struct env *env, struct env_file *file, struct error *e)
{
    syncs++;
    growing_syncs += atomic_exchange(&has_grown, false);
    return inner_vt->fdatasync(env, file, e);
}

static void node_begin(bool is_hard_disk)
{
    static struct env_vt mock_vt;
    env_fault_init(&wrapper, env_real(), NULL);
    inner_vt = wrapper.env.vt;
    mock_vt = *inner_vt;
    mock_vt.pread = mock_pread;
    mock_vt.pread_nowait = mock_pread_nowait;
    mock_vt.pwritev = mock_pwritev;
    mock_vt.fdatasync = mock_fdatasync;
    wrapper.env.vt = &mock_vt;
    node_fixture_init(&fixture, "/var/tmp", &wrapper.env);
    fixture.options.segment_bytes = 64 * MIB;
    fixture.options.is_hard_disk = is_hard_disk;
    assert_int_equal(node_fixture_start(&fixture), DISK_ONLINE);
    written_bytes = growing_syncs = syncs = 0;
}

static int node_end(void **state)
{
    (void)state;
    node_fixture_done(&fixture);
    return 0;
}

/* Of four cells. Returns how many more the disk has read. */
static uint64_t cells_read_ahead(uint32_t first_cell, uint32_t further_cells)
{
    const struct shard_header header = test_shard_header(&fixture.client, &long_shard);
    const struct node_shard_read message = { fixture.client.disk, header.extent, header.index, first_cell, 4, further_cells, 0, 0 };
    struct enc head = ENC_INIT;
    node_shard_read_encode(&head, &message);
    struct rpc_call call = { .method = RPC_NODE_SHARD_READ, .head = enc_slice(&head) };
    read_bytes = 0;
    assert_int_equal(node_client_call(&fixture.client, &call), ERRC_OK);
    rpc_call_release(&call);
    enc_free(&head);
    return read_bytes / CELL_BYTES - 4;
}

static void a_download_is_read_in_runs(void **state)
{
    (void)state;
    node_begin(true);
    assert_int_equal(node_client_stream(&fixture.client, &long_shard, 4), ERRC_OK);
    assert_int_equal(cells_read_ahead(8, 0), 0);
    assert_int_equal(cells_read_ahead(0, 60), 64);
    assert_int_equal(cells_read_ahead(4, 56), 0);
    assert_int_equal(cells_read_ahead(64, UINT32_MAX), 64);
    assert_int_equal(cells_read_ahead(0, 124), 128);
}

static void other_disks_read_only_what_is_asked(void **state)
{
    (void)state;
    node_begin(false);
    assert_int_equal(node_client_stream(&fixture.client, &long_shard, 4), ERRC_OK);
    assert_int_equal(cells_read_ahead(0, 124), 0);
}

static void shards_put(unsigned count)
{
    for (unsigned i = 0; i < 2 * count; i++) {
        const struct test_shard shard = { .id = i % count + 1, .bytes = i % count % 2 == 0 ? CELL_BYTES : 70000, .cell_bytes = CELL_BYTES };
        assert_int_equal((i < count ? node_client_put : node_client_read)(&fixture.client, &shard), ERRC_OK);
    }
}

static void few_syncs_of_a_hard_disk_cover_new_blocks(void **state)
{
    (void)state;
    node_begin(true);
    shards_put(100);
    assert_in_range(syncs, 100, 110);
    assert_in_range(growing_syncs, 1, 12);
    node_fixture_crash_copy(&fixture);
    assert_int_equal(node_fixture_start(&fixture), DISK_ONLINE);
    assert_int_equal(node_client_list(&fixture.client), 100);
}

static void flash_is_not_written_twice(void **state)
{
    (void)state;
    node_begin(false);
    shards_put(100);
    assert_in_range(written_bytes, 50 * (CELL_BYTES + 70000), 53 * (CELL_BYTES + 70000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_download_is_read_in_runs, node_end),
        cmocka_unit_test_teardown(other_disks_read_only_what_is_asked, node_end),
        cmocka_unit_test_teardown(few_syncs_of_a_hard_disk_cover_new_blocks, node_end),
        cmocka_unit_test_teardown(flash_is_not_written_twice, node_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
