/*
 * Goal: a disk with a large index is what one with a small index is: whole after a restart, and with one damaged block in it no shard
 * is lost. Tables of 8 KiB stand for those of 32 MiB, so that few shards fill more than a start opens.
 */
#include "storage-node/node_index.h"
#include "storage-node/node_record.h"
#include "tests/lib/env_fault.h"
#include "tests/lib/node_fixture.h"
#include "tests/lib/waiting.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define SMALL_COUNT 20000u
#define LARGE_COUNT 600u
#define LARGE_FIRST 100000u
#define DAMAGED_MAX 4u

static struct test_shard small(uint64_t id)
{
    return (struct test_shard){ .id = id, .bytes = 100, .cell_bytes = 4096 };
}

/* The smallest that lies in a data segment. */
static struct test_shard large(uint64_t id)
{
    return (struct test_shard){ .id = id, .bytes = 270000, .cell_bytes = 128 << 10 };
}

static void init(struct node_fixture *f)
{
    node_fixture_init(f, "/dev/shm", NULL); /* thousands of puts, each with its sync */
    f->options.index_memtable_bytes = 64u << 10;
    f->options.index_table_bytes = 8u << 10;
    f->options.segment_bytes = 256u << 20; /* all large shards in one */
    assert_int_equal(node_fixture_start(f), DISK_ONLINE);
}

static void puts_small(struct node_fixture *f)
{
    for (uint64_t id = 1; id <= SMALL_COUNT; id++) {
        struct test_shard shard = small(id);
        assert_int_equal(node_client_put(&f->client, &shard), ERRC_OK);
    }
}

static void a_large_index_is_read_after_a_restart(void **state)
{
    (void)state;
    struct node_fixture f;
    init(&f);
    puts_small(&f);
    node_fixture_stop(&f);
    assert_int_equal(node_fixture_start(&f), DISK_ONLINE);
    for (uint64_t id = 1; id <= SMALL_COUNT; id += 7) {
        struct test_shard shard = small(id);
        assert_int_equal(node_client_read(&f.client, &shard), ERRC_OK);
    }
    assert_int_equal(atomic_load(&f.client.state), DISK_ONLINE);
    node_fixture_done(&f);
}

/* The n-th of the index' tables that begin with ranges of data segments. */
static bool range_table(const struct node_fixture *f, unsigned number, char path[600])
{
    char folder[300];
    (void)snprintf(folder, sizeof(folder), "%s/index", f->dir);
    DIR *dir = opendir(folder);
    assert_non_null(dir);
    bool found = false;
    for (struct dirent *entry = readdir(dir); entry != NULL && !found; entry = readdir(dir)) {
        char head[16] = "";
        if (strstr(entry->d_name, ".sst") == NULL) {
            continue;
        }
        (void)snprintf(path, 600, "%s/%s", folder, entry->d_name);
        int fd = open(path, O_RDONLY);
        assert_true(read(fd, head, sizeof(head)) == (ssize_t)sizeof(head));
        (void)close(fd);
        found = memmem(head, sizeof(head), "d\0", 2) != NULL && number-- == 0;
    }
    (void)closedir(dir);
    return found;
}

static void flip(const char *path)
{
    uint8_t byte = 0;
    int fd = open(path, O_RDWR);
    if (fd >= 0) { /* an index that was found damaged is gone */
        assert_int_equal(pread(fd, &byte, 1, 20), 1);
        byte ^= 1;
        assert_int_equal(pwrite(fd, &byte, 1, 20), 1);
        (void)close(fd);
    }
}

/* A start gives back the ranges that no shard has. What it is not shown, it must not take for free. */
static void a_damaged_index_costs_no_shard(void **state)
{
    (void)state;
    struct node_fixture f;
    char path[600];
    unsigned damaged = 0;
    init(&f);
    for (uint64_t id = LARGE_FIRST; id < LARGE_FIRST + LARGE_COUNT; id++) {
        struct test_shard shard = large(id);
        assert_int_equal(node_client_stream(&f.client, &shard, 3), ERRC_OK);
    }
    puts_small(&f);
    node_fixture_stop(&f);
    for (; damaged < DAMAGED_MAX && range_table(&f, damaged, path); damaged++) {
        flip(path);
        (void)node_fixture_start(&f); /* online or fenced; what it does behind the service's back ends before the stop */
        node_fixture_stop(&f);
        flip(path);
        assert_int_equal(node_fixture_start(&f), DISK_ONLINE);
        for (uint64_t id = LARGE_FIRST; id < LARGE_FIRST + LARGE_COUNT; id++) {
            struct test_shard shard = large(id);
            assert_int_equal(node_client_read(&f.client, &shard), ERRC_OK);
        }
        node_fixture_stop(&f);
    }
    assert_true(damaged > 0);
    node_fixture_done(&f);
}

/* What the index says of the first data segment, read while the node is down. */
static struct index_segment data_segment(const struct node_fixture *f)
{
    char path[300];
    struct kv *kv = NULL;
    struct index_segment found = { .kind = 0 };
    const struct kv_options options = { .memtable_bytes = 64u << 10 };
    (void)snprintf(path, sizeof(path), "%s/index", f->dir);
    assert_int_equal(f->kv_factory->open(f->kv_factory, path, &options, &kv, NULL), ERRC_OK);
    struct kv_iterator *it = kv->vt->iterate(kv, slice_str("s"), slice_str("t"));
    for (kv->vt->iterator_seek(it, slice_str("s")); found.kind != SEGMENT_DATA; kv->vt->iterator_next(it)) {
        assert_true(kv->vt->iterator_valid(it));
        assert_int_equal(index_segment_decode(kv->vt->iterator_value(it), &found), ERRC_OK);
    }
    kv->vt->iterator_destroy(it);
    kv->vt->close(kv);
    return found;
}

/* So that a start looks only at segments in which something was freed or cut short since. */
static void a_segment_without_gaps_is_marked(void **state)
{
    (void)state;
    struct node_fixture f;
    const uint64_t freed = LARGE_FIRST;
    init(&f);
    for (uint64_t id = LARGE_FIRST; id < LARGE_FIRST + 3; id++) {
        struct test_shard shard = large(id);
        assert_int_equal(node_client_stream(&f.client, &shard, 3), ERRC_OK);
    }
    node_fixture_stop(&f);
    assert_false(data_segment(&f).clean);
    assert_int_equal(node_fixture_start(&f), DISK_ONLINE);
    node_fixture_stop(&f);
    assert_true(data_segment(&f).clean);
    assert_int_equal(node_fixture_start(&f), DISK_ONLINE);
    assert_int_equal(node_client_free(&f.client, &freed, 1), ERRC_OK);
    node_fixture_stop(&f);
    assert_false(data_segment(&f).clean);
    assert_int_equal(data_segment(&f).live_count, 2);
    node_fixture_done(&f);
}

static unsigned segment_files(const struct node_fixture *f)
{
    char path[300];
    unsigned count = 0;
    (void)snprintf(path, sizeof(path), "%s/segments", f->dir);
    DIR *dir = opendir(path);
    assert_non_null(dir);
    for (struct dirent *entry = readdir(dir); entry != NULL; entry = readdir(dir)) {
        count += strstr(entry->d_name, ".seg") != NULL;
    }
    (void)closedir(dir);
    return count;
}

static void stream(struct node_fixture *f, uint64_t id)
{
    struct test_shard shard = large(id);
    assert_int_equal(node_client_stream(&f->client, &shard, 3), ERRC_OK);
}

static void restart(struct node_fixture *f)
{
    node_fixture_stop(f);
    assert_int_equal(node_fixture_start(f), DISK_ONLINE);
}

/* Repair writes a freed name again, and the tombstone is copied behind it: a rebuilt index has one range for it, and the segment goes
 * with its last shard. */
static void a_rebuilt_index_lets_go_of_segments(void **state)
{
    (void)state;
    struct node_fixture f;
    const uint64_t again = LARGE_FIRST;
    const uint64_t all[] = { LARGE_FIRST, LARGE_FIRST + 1 };
    struct env_fault fault;
    env_fault_init(&fault, env_real(), NULL);
    init(&f);
    f.env = &fault.env; /* from the next start on */
    for (uint64_t id = 1; id <= 50; id++) {
        struct test_shard shard = small(id);
        assert_int_equal(node_client_put(&f.client, &shard), ERRC_OK);
    }
    stream(&f, all[0]);
    stream(&f, all[1]);
    restart(&f);
    assert_int_equal(node_client_free(&f.client, &again, 1), ERRC_OK);
    restart(&f);
    stream(&f, again);
    env_fault_await_checks(&fault, 4); /* compaction */
    node_fixture_stop(&f);
    char command[300];
    (void)snprintf(command, sizeof(command), "rm -rf %s/index", f.dir);
    assert_int_equal(system(command), 0);
    assert_int_equal(node_fixture_start(&f), DISK_ONLINE);
    restart(&f);
    unsigned before = segment_files(&f);
    assert_int_equal(node_client_free(&f.client, all, 2), ERRC_OK);
    WAIT_UNTIL(segment_files(&f) + 2 <= before);
    assert_true(segment_files(&f) + 2 <= before);
    assert_int_equal(atomic_load(&f.client.corrupt_count), 0);
    node_fixture_done(&f);
}

static void a_hole_that_was_not_punched_is_tried_again(void **state)
{
    (void)state;
    struct node_fixture f;
    struct env_fault fault;
    const uint64_t freed[] = { LARGE_FIRST, LARGE_FIRST + 1 };
    env_fault_init(&fault, env_real(), NULL);
    node_fixture_init(&f, "/dev/shm", &fault.env);
    assert_int_equal(node_fixture_start(&f), DISK_ONLINE);
    for (uint64_t id = LARGE_FIRST; id < LARGE_FIRST + 3; id++) {
        stream(&f, id);
    }
    env_fault_arm(&fault, FAULT_PUNCH, 1, true, ERRC_NO_SPACE);
    assert_int_equal(node_client_free(&f.client, freed, 2), ERRC_OK);
    restart(&f);
    node_fixture_stop(&f);
    assert_false(data_segment(&f).clean);
    env_fault_disarm(&fault);
    assert_int_equal(node_fixture_start(&f), DISK_ONLINE);
    node_fixture_stop(&f);
    assert_true(data_segment(&f).clean);
    node_fixture_done(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_large_index_is_read_after_a_restart),
        cmocka_unit_test(a_damaged_index_costs_no_shard),
        cmocka_unit_test(a_segment_without_gaps_is_marked),
        cmocka_unit_test(a_rebuilt_index_lets_go_of_segments),
        cmocka_unit_test(a_hole_that_was_not_punched_is_tried_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
