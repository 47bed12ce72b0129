/*
 * Goal: a disk that fails is fenced at the first failure, nothing is acknowledged that failed, and a restart
 * has all that was acknowledged. A full disk refuses writes, goes on to serve reads and frees, and comes back.
 */
#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "tests/lib/env_fault.h"
#include "tests/lib/node_fixture.h"
#include "tests/lib/waiting.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define SHARDS 12

static void pause_ms(long ms)
{
    struct timespec pause = { .tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000 };
    (void)nanosleep(&pause, NULL);
}

static struct test_shard shard_of(uint64_t id)
{
    if (id % 4 == 0) {
        return (struct test_shard){ .id = id, .bytes = 300000, .cell_bytes = 64 << 10 };
    }
    return (struct test_shard){ .id = id, .bytes = 90000 + (uint32_t)id, .cell_bytes = 64 << 10 };
}

static enum errc put(struct node_fixture *f, uint64_t id)
{
    struct test_shard shard = shard_of(id);
    return id % 4 == 0 ? node_client_stream(&f->client, &shard, 2) : node_client_put(&f->client, &shard);
}

/* Fails the n-th call of a kind while shards are put; returns whether the call was reached. */
static bool run_with_failure(enum fault_kind kind, uint64_t n)
{
    struct env_fault fault;
    env_fault_init(&fault, env_real(), "/dev/shm/cairn-node-");
    struct node_fixture f;
    node_fixture_init(&f, "/dev/shm", &fault.env);
    f.options.segment_bytes = 256u << 10;
    assert_int_equal(node_fixture_start(&f), DISK_ONLINE);
    env_fault_arm(&fault, kind, n, false, ERRC_IO);
    bool stored[SHARDS + 1] = { false };
    for (uint64_t id = 1; id <= SHARDS; id++) {
        stored[id] = put(&f, id) == ERRC_OK;
    }
    bool reached = atomic_load(&fault.failed) > 0;
    if (reached) {
        assert_int_equal(node_disk_state(f.client.node, f.client.disk), DISK_FENCED);
        assert_false(stored[SHARDS]);
        struct test_shard first = shard_of(1);
        assert_int_equal(node_client_read(&f.client, &first), ERRC_IO);
    }
    env_fault_disarm(&fault);
    node_fixture_stop(&f);
    assert_int_equal(node_fixture_start(&f), DISK_ONLINE);
    for (uint64_t id = 1; id <= SHARDS; id++) {
        struct test_shard shard = shard_of(id);
        enum errc rc = node_client_read(&f.client, &shard);
        assert_true(rc == ERRC_OK || (rc == ERRC_NOT_FOUND && !stored[id]));
    }
    assert_int_equal(atomic_load(&f.client.corrupt_count), 0);
    node_fixture_done(&f);
    return reached;
}

static void every_failure_of_a_kind(enum fault_kind kind, uint64_t at_least)
{
    uint64_t n = 1;
    while (run_with_failure(kind, n)) {
        n++;
        assert_true(n < 200);
    }
    assert_true(n > at_least);
}

/* The frame of a put that found no space may lie in the log, whole: only the zeros behind it had no room. Once the shard's free is
 * answered no start may find it. */
static void what_found_no_space_does_not_come_back(void **state)
{
    (void)state;
    struct env_fault fault;
    env_fault_init(&fault, env_real(), "/dev/shm/cairn-node-");
    struct node_fixture f;
    node_fixture_init(&f, "/dev/shm", &fault.env);
    assert_int_equal(node_fixture_start(&f), DISK_ONLINE);
    struct test_shard small = { .id = 1, .bytes = 1000, .cell_bytes = 4096 };
    uint64_t id = small.id;
    env_fault_arm(&fault, FAULT_PWRITE, 2, false, ERRC_NO_SPACE); /* behind the segment's header */
    assert_int_equal(node_client_put(&f.client, &small), ERRC_NO_SPACE);
    env_fault_disarm(&fault);
    assert_int_equal(node_client_free(&f.client, &id, 1), ERRC_OK);
    node_fixture_crash_copy(&f);
    assert_int_equal(node_fixture_start(&f), DISK_ONLINE);
    assert_int_equal(node_client_list(&f.client), 0);
    node_fixture_done(&f);
}

static void every_failed_write_fences(void **state)
{
    (void)state;
    every_failure_of_a_kind(FAULT_PWRITE, 12);
}

static void every_failed_sync_fences(void **state)
{
    (void)state;
    every_failure_of_a_kind(FAULT_FDATASYNC, 12);
}

static void every_failed_folder_sync_fences(void **state)
{
    (void)state;
    every_failure_of_a_kind(FAULT_FSYNC_DIR, 3);
}

/* Rebuilds the index with the n-th folder sync failing; returns whether there was one. The next start has all. */
static bool rebuild_with_failure(uint64_t n)
{
    struct env_fault fault;
    env_fault_init(&fault, env_real(), "/dev/shm/cairn-node-");
    struct node_fixture f;
    node_fixture_init(&f, "/dev/shm", &fault.env);
    assert_int_equal(node_fixture_start(&f), DISK_ONLINE);
    for (uint64_t id = 1; id <= SHARDS; id++) {
        assert_int_equal(put(&f, id), ERRC_OK);
    }
    node_fixture_stop(&f);
    char command[200];
    (void)snprintf(command, sizeof(command), "rm %s/index/MANIFEST-*", f.dir);
    assert_int_equal(system(command), 0);
    env_fault_arm(&fault, FAULT_FSYNC_DIR, n, false, ERRC_IO);
    enum disk_state started = node_fixture_start(&f);
    bool reached = atomic_load(&fault.failed) > 0;
    assert_int_equal(started, reached ? DISK_FENCED : DISK_ONLINE);
    env_fault_disarm(&fault);
    node_fixture_stop(&f);
    assert_int_equal(node_fixture_start(&f), DISK_ONLINE);
    for (uint64_t id = 1; id <= SHARDS; id++) {
        struct test_shard shard = shard_of(id);
        assert_int_equal(node_client_read(&f.client, &shard), ERRC_OK);
    }
    node_fixture_done(&f);
    return reached;
}

static void a_rebuild_of_the_index_that_fails_is_done_again(void **state)
{
    (void)state;
    uint64_t n = 1;
    while (rebuild_with_failure(n)) {
        n++;
        assert_true(n < 50);
    }
    assert_true(n > 3); /* the segments' folder, the mark, the new index, the mark's end */
}

static void a_failed_read_fences(void **state)
{
    (void)state;
    struct env_fault fault;
    env_fault_init(&fault, env_real(), "/dev/shm/cairn-node-");
    struct node_fixture f;
    node_fixture_init(&f, "/dev/shm", &fault.env);
    assert_int_equal(node_fixture_start(&f), DISK_ONLINE);
    assert_int_equal(put(&f, 1), ERRC_OK);
    env_fault_arm(&fault, FAULT_PREAD, 1, true, ERRC_IO);
    struct test_shard shard = shard_of(1);
    assert_int_equal(node_client_read(&f.client, &shard), ERRC_IO);
    assert_int_equal(node_disk_state(f.client.node, f.client.disk), DISK_FENCED);
    assert_int_equal(put(&f, 2), ERRC_IO);
    env_fault_disarm(&fault);
    assert_int_equal(put(&f, 2), ERRC_IO); /* for good, until a restart */
    node_fixture_done(&f);
}

static enum errc open_shard(struct node_fixture *f, uint64_t id)
{
    const struct test_shard shard = { .id = id, .bytes = 5000, .cell_bytes = 4096 };
    return node_client_open(&f->client, &shard);
}

static void open_shards_that_nobody_uses_expire(void **state)
{
    (void)state;
    const uint64_t minute_ns = 60ull * 1000 * 1000 * 1000;
    struct env_fault fault;
    env_fault_init(&fault, env_real(), NULL);
    struct node_fixture f;
    node_fixture_init(&f, "/dev/shm", &fault.env);
    f.options.hang_ms = 24ull * 60 * 60 * 1000; /* the clock will jump during some call */
    assert_int_equal(node_fixture_start(&f), DISK_ONLINE);
    assert_int_equal(open_shard(&f, 1), ERRC_OK);
    atomic_fetch_add(&fault.ahead_ns, 300 * minute_ns);
    assert_int_equal(open_shard(&f, 2), ERRC_OK);
    assert_int_equal(node_client_opens(&f.client), 2); /* of a slow client */
    atomic_fetch_add(&fault.ahead_ns, 100 * minute_ns);
    assert_int_equal(open_shard(&f, 3), ERRC_OK);
    assert_int_equal(node_client_opens(&f.client), 2);
    assert_int_equal(node_client_name(&f.client, RPC_NODE_SHARD_ABORT, 1), ERRC_NOT_FOUND);
    uint64_t id = 4;
    while (open_shard(&f, id) == ERRC_OK) {
        id++;
        assert_true(id < 5000);
    }
    atomic_fetch_add(&fault.ahead_ns, 9 * minute_ns);
    assert_int_equal(open_shard(&f, id), ERRC_LIMIT);
    atomic_fetch_add(&fault.ahead_ns, 2 * minute_ns);
    assert_int_equal(open_shard(&f, id), ERRC_OK);
    assert_int_equal(node_client_opens(&f.client), 1);
    node_fixture_done(&f);
}

/* Nobody opens a shard there that would make others expire. */
static void open_shards_on_a_full_disk_expire(void **state)
{
    (void)state;
    struct env_fault fault;
    env_fault_init(&fault, env_real(), NULL);
    struct node_fixture f;
    node_fixture_init(&f, "/dev/shm", &fault.env);
    f.options.hang_ms = 24ull * 60 * 60 * 1000; /* the clock will jump during some call */
    assert_int_equal(node_fixture_start(&f), DISK_ONLINE);
    assert_int_equal(open_shard(&f, 1), ERRC_OK);
    env_fault_arm(&fault, FAULT_SPACE, 1, true, ERRC_NO_SPACE);
    atomic_fetch_add(&fault.ahead_ns, 7ull * 60 * 60 * 1000 * 1000 * 1000);
    WAIT_UNTIL(node_client_opens(&f.client) <= 0);
    assert_int_equal(node_client_opens(&f.client), 0);
    env_fault_disarm(&fault);
    node_fixture_done(&f);
}

/* Memory still has the right bytes: a read may take them, a check may not. */
static void a_check_asks_the_disk(void **state)
{
    (void)state;
    struct env_fault fault;
    env_fault_init(&fault, env_real(), NULL);
    struct node_fixture f;
    node_fixture_init(&f, "/var/tmp", &fault.env);
    assert_int_equal(node_fixture_start(&f), DISK_ONLINE);
    for (uint64_t id = 3; id <= 4; id++) { /* one in the log, one large */
        struct test_shard shard = shard_of(id);
        assert_int_equal(put(&f, id), ERRC_OK);
        assert_int_equal(node_client_name(&f.client, RPC_NODE_SHARD_VERIFY, id), ERRC_OK);
        atomic_store(&fault.rotten, true);
        assert_int_equal(node_client_name(&f.client, RPC_NODE_SHARD_VERIFY, id), ERRC_CORRUPT);
        assert_int_equal(node_client_read(&f.client, &shard), ERRC_OK);
        atomic_store(&fault.rotten, false);
    }
    atomic_store(&f.client.corrupt_count, 0);
    atomic_store(&fault.rotten, true);
    assert_int_equal(node_scrub_start(f.client.node, f.client.disk, 100u << 20), ERRC_OK);
    WAIT_UNTIL(atomic_load(&f.client.corrupt_count) >= 2);
    assert_true(atomic_load(&f.client.corrupt_count) >= 2);
    node_fixture_done(&f);
}

/* No fault of the disk: calls that need a file are refused, and all is well again once there are descriptors. */
static void a_process_without_descriptors_fences_nothing(void **state)
{
    (void)state;
    struct env_fault fault;
    env_fault_init(&fault, env_real(), "/dev/shm/cairn-node-");
    struct node_fixture f;
    node_fixture_init(&f, "/dev/shm", &fault.env);
    f.options.segment_bytes = 256u << 10;
    assert_int_equal(node_fixture_start(&f), DISK_ONLINE);
    assert_int_equal(put(&f, 1), ERRC_OK);
    env_fault_arm(&fault, FAULT_OPEN, 1, true, ERRC_LIMIT);
    unsigned refused = 0;
    for (uint64_t id = 2; id <= SHARDS; id++) {
        enum errc rc = put(&f, id);
        assert_true(rc == ERRC_OK || rc == ERRC_LIMIT);
        refused += rc == ERRC_LIMIT ? 1 : 0;
    }
    assert_true(refused > 0);
    uint64_t before = atomic_load(&fault.failed);
    while (atomic_load(&fault.failed) < before + 2) { /* the check of each second */
        pause_ms(10);
    }
    assert_int_equal(node_disk_state(f.client.node, f.client.disk), DISK_ONLINE);
    env_fault_disarm(&fault);
    for (uint64_t id = 2; id <= SHARDS; id++) {
        struct test_shard shard = shard_of(id);
        if (node_client_read(&f.client, &shard) != ERRC_OK) {
            (void)node_client_name(&f.client, RPC_NODE_SHARD_ABORT, id);
            assert_int_equal(put(&f, id), ERRC_OK);
            assert_int_equal(node_client_read(&f.client, &shard), ERRC_OK);
        }
    }
    node_fixture_done(&f);
}

static void a_full_disk_reads_and_frees(void **state)
{
    (void)state;
    struct env_fault fault;
    env_fault_init(&fault, env_real(), "/dev/shm/cairn-node-");
    struct node_fixture f;
    node_fixture_init(&f, "/dev/shm", &fault.env);
    f.options.segment_bytes = 256u << 10;
    assert_int_equal(node_fixture_start(&f), DISK_ONLINE);
    for (uint64_t id = 1; id <= 6; id++) {
        assert_int_equal(put(&f, id), ERRC_OK);
    }
    env_fault_arm(&fault, FAULT_SPACE, 1, true, ERRC_NO_SPACE);
    enum errc rc = ERRC_OK;
    uint64_t id = 6;
    while (rc == ERRC_OK && id < 100) {
        rc = put(&f, ++id);
    }
    assert_int_equal(rc, ERRC_NO_SPACE);
    assert_int_equal(node_disk_state(f.client.node, f.client.disk), DISK_FULL);
    assert_int_equal(put(&f, 200), ERRC_NO_SPACE);
    assert_int_equal(put(&f, 201), ERRC_NO_SPACE);
    for (uint64_t i = 1; i < id; i++) {
        struct test_shard shard = shard_of(i);
        assert_int_equal(node_client_read(&f.client, &shard), ERRC_OK);
    }
    uint64_t ids[] = { 1, 2, 4 };
    assert_int_equal(node_client_free(&f.client, ids, 3), ERRC_OK);
    struct test_shard freed = shard_of(4);
    assert_int_equal(node_client_read(&f.client, &freed), ERRC_NOT_FOUND);
    atomic_store(&f.client.state, 0);
    env_fault_disarm(&fault);
    assert_int_equal(node_client_wait_state(&f.client), DISK_ONLINE);
    assert_int_equal(put(&f, 202), ERRC_OK);
    node_fixture_done(&f);
}

/* By another program say: no write has to meet it first. */
static void a_disk_that_others_fill_says_so(void **state)
{
    (void)state;
    struct env_fault fault;
    env_fault_init(&fault, env_real(), "/dev/shm/cairn-node-");
    struct node_fixture f;
    node_fixture_init(&f, "/dev/shm", &fault.env);
    assert_int_equal(node_fixture_start(&f), DISK_ONLINE);
    assert_int_equal(put(&f, 1), ERRC_OK);
    atomic_store(&f.client.state, 0);
    env_fault_arm(&fault, FAULT_SPACE, 1, true, ERRC_NO_SPACE);
    assert_int_equal(node_client_wait_state(&f.client), DISK_FULL);
    assert_int_equal(put(&f, 2), ERRC_NO_SPACE);
    atomic_store(&f.client.state, 0);
    env_fault_disarm(&fault);
    assert_int_equal(node_client_wait_state(&f.client), DISK_ONLINE);
    assert_int_equal(put(&f, 2), ERRC_OK);
    node_fixture_done(&f);
}

/* RocksDB, except that one write can be made to find no space. */
static struct {
    struct kv_vt vt;
    _Atomic(const struct kv_vt *) real;
    atomic_bool refuses;
} tight_index;

static enum errc tight_write(struct kv *kv, struct kv_batch *batch, struct error *e)
{
    if (atomic_exchange(&tight_index.refuses, false)) {
        return error_set(e, ERRC_NO_SPACE, "Disk quota exceeded");
    }
    return atomic_load(&tight_index.real)->write(kv, batch, e);
}

static enum errc tight_open(struct kv_factory *factory, const char *path, const struct kv_options *options, struct kv **ret_kv,
                            struct error *e)
{
    const enum errc rc = kv_factory_rocksdb()->open(factory, path, options, ret_kv, e);
    if (rc == ERRC_OK) {
        atomic_store(&tight_index.real, (*ret_kv)->vt);
        tight_index.vt = *(*ret_kv)->vt;
        tight_index.vt.write = tight_write;
        (*ret_kv)->vt = &tight_index.vt;
    }
    return rc;
}

static void an_index_without_space_is_opened_again(void **state)
{
    (void)state;
    struct kv_factory factory = { .open = tight_open, .destroy = kv_factory_rocksdb()->destroy };
    struct node_fixture f;
    node_fixture_init(&f, "/dev/shm", env_real());
    f.kv_factory = &factory;
    assert_int_equal(node_fixture_start(&f), DISK_ONLINE);
    assert_int_equal(put(&f, 1), ERRC_OK);
    atomic_store(&tight_index.refuses, true);
    assert_int_equal(put(&f, 2), ERRC_IO);
    bool is_back = false;
    WAIT_UNTIL(node_disk_is_let_go(f.client.node, f.client.disk, &is_back) && is_back);
    node_disk_reopen(f.client.node, f.client.disk); /* as the server does, once it has the directory's lock again */
    WAIT_UNTIL(node_disk_state(f.client.node, f.client.disk) == DISK_ONLINE);
    struct test_shard first = shard_of(1);
    assert_int_equal(node_client_read(&f.client, &first), ERRC_OK);
    node_fixture_done(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_failed_write_fences),
        cmocka_unit_test(what_found_no_space_does_not_come_back),
        cmocka_unit_test(every_failed_sync_fences),
        cmocka_unit_test(every_failed_folder_sync_fences),
        cmocka_unit_test(a_rebuild_of_the_index_that_fails_is_done_again),
        cmocka_unit_test(a_failed_read_fences),
        cmocka_unit_test(open_shards_that_nobody_uses_expire),
        cmocka_unit_test(open_shards_on_a_full_disk_expire),
        cmocka_unit_test(a_check_asks_the_disk),
        cmocka_unit_test(a_process_without_descriptors_fences_nothing),
        cmocka_unit_test(a_full_disk_reads_and_frees),
        cmocka_unit_test(a_disk_that_others_fill_says_so),
        cmocka_unit_test(an_index_without_space_is_opened_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
