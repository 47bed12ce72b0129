/*
 * Goal: on a file system that reports writes only after a commit, writers stay out of the reserve, and wait only if room is short.
 *
 * The file system is a mock of that one property. `upgrade_on_btrfs` in the suite full_disks uses a real btrfs.
 */
#include "tests/lib/env_fault.h"
#include "tests/lib/node_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define DISK_BYTES  (UINT64_C(32) << 20)
#define SHARD_BYTES (UINT32_C(256) << 10)
#define DISK_SHARDS (DISK_BYTES / SHARD_BYTES)

struct mock_btrfs {
    struct env_fault fault; /* first, so that the env's address is the mock's */
    struct env_vt vt;
    struct node_fixture node;
    atomic_uint_fast64_t used_bytes;     /* the test adds each shard that was stored */
    atomic_uint_fast64_t reported_bytes; /* used_bytes at the last commit */
    uint64_t last_id;
};

static enum errc mock_space(struct env *env, const char *path, struct env_space *ret, struct error *e)
{
    (void)path;
    (void)e;
    struct mock_btrfs *mock = (struct mock_btrfs *)env;
    const uint64_t used_bytes = atomic_load(&mock->reported_bytes);
    *ret = (struct env_space){ .total_bytes = DISK_BYTES, .free_bytes = DISK_BYTES - used_bytes, .pins_extents = true };
    atomic_fetch_add(&mock->fault.counts[FAULT_SPACE], 1);
    return ERRC_OK;
}

static void mock_commit(struct env *env, const char *path)
{
    (void)path;
    struct mock_btrfs *mock = (struct mock_btrfs *)env;
    atomic_store(&mock->reported_bytes, atomic_load(&mock->used_bytes));
}

static void mock_start(struct mock_btrfs *mock)
{
    env_fault_init(&mock->fault, env_real(), NULL);
    mock->vt = *mock->fault.env.vt;
    mock->vt.space = mock_space;
    mock->vt.commit_frees = mock_commit;
    mock->fault.env.vt = &mock->vt;
    node_fixture_init(&mock->node, "/dev/shm", &mock->fault.env);
    mock->node.options.reserve_percent = 5;
    mock->node.options.space_wait_ms = 200;
    assert_int_equal(node_fixture_start(&mock->node), DISK_ONLINE);
}

static enum errc shard_put(struct mock_btrfs *mock)
{
    struct test_shard shard = { .id = ++mock->last_id, .bytes = SHARD_BYTES, .cell_bytes = 64 << 10 };
    return node_client_stream(&mock->node.client, &shard, 2);
}

static void writers_stay_out_of_the_reserve(void **state)
{
    (void)state;
    struct mock_btrfs mock = { 0 };
    mock_start(&mock);
    enum errc rc = ERRC_OK;
    while (rc == ERRC_OK && atomic_load(&mock.used_bytes) < DISK_BYTES) {
        rc = shard_put(&mock);
        atomic_fetch_add(&mock.used_bytes, rc == ERRC_OK ? SHARD_BYTES : 0);
    }
    assert_int_equal(rc, ERRC_NO_SPACE);
    /* A commit may miss the shard that has just been answered, since the mock learns of it only here. */
    const uint64_t usable_bytes = DISK_BYTES / 100 * (100 - mock.node.options.reserve_percent);
    assert_in_range(atomic_load(&mock.used_bytes), DISK_BYTES * 3 / 4, usable_bytes + SHARD_BYTES);
    node_fixture_done(&mock.node);
}

/* As with overwrites, the used space stays the same while more is written than the disk has free. */
static void writers_do_not_wait_while_there_is_room(void **state)
{
    (void)state;
    struct mock_btrfs mock = { 0 };
    mock_start(&mock);
    for (unsigned round = 0; round < 4; round++) {
        for (uint64_t count = 0; count < DISK_SHARDS / 4; count++) {
            assert_int_equal(shard_put(&mock), ERRC_OK);
        }
        env_fault_await_checks(&mock.fault, 1);
    }
    struct node_log_view view;
    assert_int_equal(node_log_view(mock.node.client.node, mock.node.client.disk, &view), ERRC_OK);
    assert_int_equal(view.held_shards, 0);
    node_fixture_done(&mock.node);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(writers_stay_out_of_the_reserve),
        cmocka_unit_test(writers_do_not_wait_while_there_is_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
