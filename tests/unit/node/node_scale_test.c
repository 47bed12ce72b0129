/*
 * Goal: a start opens few files and a tick visits few segments, however many the disk has. A segment that the start did not open is
 * still checked before it is used.
 *
 * Method: real files and RocksDB, behind an env that counts opens and stats, and skips syncs. NODE_SEGMENTS=n sets the size of the
 * first case, which also prints the time of the start.
 */
#include "common/base/assert.h"
#include "storage-node/node_index.h"
#include "storage-node/node_segment.h"
#include "tests/lib/node_fixture.h"
#include "tests/lib/waiting.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define WRITTEN_SEGMENTS 600
#define PATH_BYTES       256

static struct node_fixture f;
static struct env_vt counting_vt;
static struct env counting_env = { .vt = &counting_vt };
static atomic_uint file_calls, segment_calls, space_calls;

static void path_count(const char *path)
{
    atomic_fetch_add(&file_calls, 1);
    atomic_fetch_add(&segment_calls, strstr(path, ".seg") != NULL ? 1 : 0);
}

static enum errc counting_open(struct env *env, const char *path, unsigned flags, struct env_file **ret_file, struct error *e)
{
    path_count(path);
    return env_real()->vt->open(env, path, flags, ret_file, e);
}

static enum errc counting_stat(struct env *env, const char *path, struct env_stat *ret, struct error *e)
{
    path_count(path);
    return env_real()->vt->stat_path(env, path, ret, e);
}

static enum errc counting_space(struct env *env, const char *path, struct env_space *ret, struct error *e)
{
    atomic_fetch_add(&space_calls, 1);
    return env_real()->vt->space(env, path, ret, e);
}

static enum errc skip_sync(struct env *env, struct env_file *file, struct error *e)
{
    (void)env, (void)file, (void)e;
    return ERRC_OK;
}

static enum errc skip_folder_sync(struct env *env, const char *path, struct error *e)
{
    (void)env, (void)path, (void)e;
    return ERRC_OK;
}

static void start(void)
{
    atomic_store(&file_calls, 0);
    atomic_store(&segment_calls, 0);
    assert_int_equal(node_fixture_start(&f), DISK_ONLINE);
}

static int setup(void **state)
{
    (void)state;
    counting_vt = *env_real()->vt;
    counting_vt.open = counting_open;
    counting_vt.stat_path = counting_stat;
    counting_vt.space = counting_space;
    counting_vt.fdatasync = skip_sync;
    counting_vt.fsync_dir = skip_folder_sync;
    node_fixture_init(&f, "/var/tmp", &counting_env);
    f.options = (struct node_disk_options){ .segment_bytes = SEGMENT_BYTES_MIN, .segment_files_max = 16, .buffered_only = true };
    start();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    node_fixture_done(&f);
    return 0;
}

/* Each tick begins by asking for the free space, so the one before it has ended then. */
static void await_ticks(unsigned count)
{
    const unsigned before = atomic_load(&space_calls);
    WAIT_UNTIL(atomic_load(&space_calls) >= before + count);
}

/* It has a segment to itself. */
static struct test_shard shard_of(uint64_t id)
{
    return (struct test_shard){ .id = id, .bytes = 32 << 10, .cell_bytes = 32 << 10 };
}

static void write_shards(uint64_t first, uint64_t last)
{
    for (uint64_t id = first; id <= last; id++) {
        const struct test_shard shard = shard_of(id);
        assert_int_equal(node_client_stream(&f.client, &shard, 1), ERRC_OK);
    }
}

static enum errc read_shard(uint64_t id)
{
    const struct test_shard shard = shard_of(id);
    return node_client_read(&f.client, &shard);
}

static const char *path_of(uint64_t number, char path[PATH_BYTES])
{
    (void)snprintf(path, PATH_BYTES, "%s/segments/%016llx.seg", f.dir, (unsigned long long)number);
    return path;
}

static struct node_log_view view(void)
{
    struct node_log_view found;
    assert_int_equal(node_log_view(f.client.node, f.client.disk, &found), ERRC_OK);
    return found;
}

/* While the node is stopped. `edit` gets zeros for a row that does not exist. */
static void rows_edit(uint64_t first, uint64_t last, void (*edit)(uint64_t number, struct index_segment *row))
{
    char path[PATH_BYTES];
    const struct kv_options options = { .cache_bytes = 1u << 20, .memtable_bytes = 4u << 20, .background_threads = 2 };
    struct kv *kv = NULL;
    (void)snprintf(path, sizeof(path), "%s/index", f.dir);
    assert_int_equal(f.kv_factory->open(f.kv_factory, path, &options, &kv, NULL), ERRC_OK);
    struct kv_batch *batch = kv->vt->batch_create(kv);
    for (uint64_t number = first; number <= last; number++) {
        const struct index_key key = index_key_segment(number);
        struct index_segment row = { .kind = 0 };
        struct enc value = ENC_INIT;
        if (kv->vt->get(kv, index_key_slice(&key), false, &value, NULL) == ERRC_OK) {
            assert_int_equal(index_segment_decode(enc_slice(&value), &row), ERRC_OK);
        }
        edit(number, &row);
        enc_reset(&value);
        index_segment_encode(&value, &row);
        kv->vt->batch_put(batch, index_key_slice(&key), enc_slice(&value));
        enc_free(&value);
    }
    assert_int_equal(kv->vt->write(kv, batch, NULL), ERRC_OK);
    assert_int_equal(kv->vt->flush(kv, NULL), ERRC_OK);
    kv->vt->batch_destroy(batch);
    kv->vt->close(kv);
}

/* A mock of a full data segment: the index counts 64 MiB in it, but its file is empty. */
static void row_mock(uint64_t number, struct index_segment *row)
{
    char path[PATH_BYTES];
    assert_int_equal(close(open(path_of(number, path), O_CREAT | O_EXCL | O_WRONLY, 0600)), 0);
    *row = (struct index_segment){ .kind = SEGMENT_DATA, .sealed = true, .clean = true, .live_bytes = 64u << 20, .live_count = 4 };
}

/* Older releases mark a segment as clean only at the next start. */
static void row_unmark(uint64_t number, struct index_segment *row)
{
    (void)number;
    row->clean = false;
}

static bool a_tick_visits_none(void)
{
    const uint64_t before = view().segment_visits;
    await_ticks(2);
    return view().segment_visits == before;
}

static void many_segments_cost_neither_opens_nor_visits(void **state)
{
    (void)state;
    const char *wanted = getenv("NODE_SEGMENTS");
    const uint64_t count = wanted != NULL ? strtoull(wanted, NULL, 10) : 5000;
    write_shards(1, 1);
    node_fixture_stop(&f);
    rows_edit(3, count, row_mock);
    const uint64_t began_ns = env_now_ns(f.env);
    start();
    asserts_slow = false; /* they walk over all segments */
    print_message("%llu segments: the start took %llu ms and %u opens or stats outside the index\n", (unsigned long long)count,
                  (unsigned long long)(env_now_ns(f.env) - began_ns) / 1000000, atomic_load(&file_calls));
    assert_int_equal(view().segments, count);
    await_ticks(3); /* a new segment for a compaction asks for the space too */
    assert_in_range(atomic_load(&segment_calls), 1, 20);
    assert_in_range(atomic_load(&file_calls), 1, 100);

    const uint64_t visits = view().segment_visits;
    WAIT_UNTIL(a_tick_visits_none());
    assert_true(node_client_status(&f.client).used_bytes > (count - 2) * (64u << 20));
    write_shards(2, 4);
    assert_int_equal(node_client_free(&f.client, (uint64_t[]){ 1 }, 1), ERRC_OK);
    char path[PATH_BYTES];
    WAIT_UNTIL(access(path_of(1, path), F_OK) != 0);
    assert_in_range(view().segment_visits - visits, 1, 100);
}

static void a_crash_or_an_older_release_leaves_few_to_open(void **state)
{
    (void)state;
    write_shards(1, WRITTEN_SEGMENTS);
    await_ticks(2);
    node_fixture_crash_copy(&f);
    start();
    await_ticks(1);
    assert_in_range(atomic_load(&segment_calls), 1, 250);
    node_fixture_stop(&f);

    rows_edit(1, WRITTEN_SEGMENTS, row_unmark);
    start();
    await_ticks(1);
    assert_in_range(atomic_load(&segment_calls), 1, 250);
    for (uint64_t id = 1; id <= WRITTEN_SEGMENTS; id++) {
        assert_int_equal(read_shard(id), ERRC_OK);
    }
}

/* Segment 2 is the log. Shard 1 lies in segment 1, and the later shard n in segment n + 1. */
static void the_scrub_finds_missing_and_damaged_segments(void **state)
{
    (void)state;
    char path[PATH_BYTES];
    write_shards(1, 4);
    node_fixture_stop(&f);
    assert_int_equal(unlink(path_of(1, path)), 0);
    assert_int_equal(truncate(path_of(3, path), 10), 0);
    assert_int_equal(truncate(path_of(4, path), 8192), 0);
    start();
    assert_int_equal(node_scrub_start(f.client.node, f.client.disk, 1u << 30), ERRC_OK);
    WAIT_UNTIL(atomic_load(&f.client.corrupt_count) >= 4); /* the missing file, and three shards */
    for (uint64_t id = 1; id <= 3; id++) { /* as a repair does */
        assert_int_equal(read_shard(id), ERRC_CORRUPT);
        assert_int_equal(node_client_free(&f.client, &id, 1), ERRC_OK);
        write_shards(id, id);
        assert_int_equal(read_shard(id), ERRC_OK);
    }
    WAIT_UNTIL(access(path_of(3, path), F_OK) != 0);
    assert_int_equal(read_shard(4), ERRC_OK);
}

static void each_start_reports_a_missing_segment_without_a_pass(void **state)
{
    (void)state;
    char path[PATH_BYTES];
    struct node_scrub_view view;
    write_shards(1, 4);
    assert_int_equal(node_scrub_start(f.client.node, f.client.disk, 1u << 30), ERRC_OK);
    WAIT_UNTIL(node_client_status(&f.client).scrub_age_ms != UINT64_MAX);
    node_fixture_stop(&f);
    assert_int_equal(unlink(path_of(3, path)), 0);
    f.options.scrub_period_ms = 86400000;
    for (unsigned starts = 0; starts < 2; starts++) {
        start();
        assert_int_equal(node_scrub_start(f.client.node, f.client.disk, 1u << 30), ERRC_OK);
        WAIT_UNTIL(node_scrub_view(f.client.node, f.client.disk, &view) == ERRC_OK && view.damaged > 0);
        assert_int_not_equal(view.next_wall_ms, 0);
        node_fixture_stop(&f);
    }
    start();
}

static void a_pass_does_not_end_while_its_reports_are_refused(void **state)
{
    (void)state;
    char path[PATH_BYTES];
    write_shards(1, 4);
    node_fixture_stop(&f);
    assert_int_equal(truncate(path_of(3, path), 8192), 0);
    assert_int_equal(truncate(path_of(4, path), 8192), 0);
    f.options.scrub_period_ms = 86400000;
    start();
    atomic_store(&f.client.corrupt_max, 1);
    assert_int_equal(node_scrub_start(f.client.node, f.client.disk, 1u << 30), ERRC_OK);
    WAIT_UNTIL(atomic_load(&f.client.refused_count) >= 3); /* one of the first step, and both of its repetition */
    assert_int_equal(node_client_status(&f.client).scrub_age_ms, UINT64_MAX);
    atomic_store(&f.client.corrupt_max, 0);
    WAIT_UNTIL(node_client_status(&f.client).scrub_age_ms != UINT64_MAX);
    assert_int_equal(atomic_load(&f.client.corrupt_count), 3);
}

static void the_log_alone_shows_that_a_file_is_missing(void **state)
{
    (void)state;
    char path[PATH_BYTES];
    write_shards(1, 4);
    node_fixture_stop(&f);
    assert_int_equal(unlink(path_of(3, path)), 0);
    (void)snprintf(path, sizeof(path), "%s/index", f.dir);
    assert_int_equal(kv_factory_rocksdb()->destroy(kv_factory_rocksdb(), path, NULL), ERRC_OK);
    f.options.scrub_period_ms = 86400000;
    struct node_scrub_view view;
    for (unsigned starts = 0; starts < 2; starts++) { /* the second start replays nothing */
        start();
        assert_int_equal(node_client_list(&f.client), 3);
        assert_int_equal(node_client_list_with_lost(&f.client), 4);
        assert_int_equal(node_scrub_start(f.client.node, f.client.disk, 1u << 30), ERRC_OK);
        WAIT_UNTIL(node_scrub_view(f.client.node, f.client.disk, &view) == ERRC_OK && view.pass_wall_ms != 0 && view.damaged > 0);
        assert_int_equal(view.damaged, starts == 0 ? 2 : 1); /* the missing file, and its shard in the first pass */
        node_fixture_stop(&f);
    }
    start();
}

static void a_backup_shard_in_a_missing_file_is_reported_by_name(void **state)
{
    (void)state;
    char path[PATH_BYTES];
    write_shards(1, 2);
    write_shards(TEST_BACKUP_ID + 1, TEST_BACKUP_ID + 2);
    assert_int_equal(node_scrub_start(f.client.node, f.client.disk, 1u << 30), ERRC_OK);
    WAIT_UNTIL(node_client_status(&f.client).scrub_age_ms != UINT64_MAX);
    f.options.scrub_period_ms = 86400000;
    const unsigned segments[] = { 4, 2 }; /* that of the backup's first shard, and then that of an ordinary one */
    for (unsigned lost = 0; lost < 2; lost++) {
        node_fixture_stop(&f);
        assert_int_equal(unlink(path_of(segments[lost], path)), 0);
        atomic_store(&f.client.corrupt_count, 0);
        start();
        assert_int_equal(node_scrub_start(f.client.node, f.client.disk, 1u << 30), ERRC_OK);
        WAIT_UNTIL(atomic_load(&f.client.corrupt_count) > lost);
        assert_int_equal(atomic_load(&f.client.unnamed_count), lost);
    }
}

static void row_mark(uint64_t number, struct index_segment *row)
{
    (void)number;
    row->clean = true;
}

static void a_file_in_the_place_of_another_is_not_punched(void **state)
{
    (void)state;
    char path[PATH_BYTES], other[PATH_BYTES];
    write_shards(1, 2);
    node_fixture_stop(&f);
    rows_edit(1, 1, row_mark);
    assert_int_equal(rename(path_of(3, other), path_of(1, path)), 0);
    start();
    (void)node_client_free(&f.client, (uint64_t[]){ 1 }, 1); /* refused if the disk is out of service before the reply */
    WAIT_UNTIL(atomic_load(&f.client.state) == DISK_FENCED);
    assert_non_null(strstr(f.client.reason, "is not a segment of this disk"));
    node_fixture_stop(&f);
    assert_int_equal(rename(path, other), 0);
    start();
    assert_int_equal(read_shard(2), ERRC_OK);
}

/* A mock of an empty disk of 20 TB. */
static enum errc large_space(struct env *env, const char *path, struct env_space *ret, struct error *e)
{
    (void)env, (void)path, (void)e;
    *ret = (struct env_space){ .total_bytes = 20000000000000, .free_bytes = 20000000000000 };
    return ERRC_OK;
}

static void data_segments_grow_larger_than_log_segments(void **state)
{
    (void)state;
    node_fixture_stop(&f);
    counting_vt.space = large_space;
    f.options.data_segment_bytes = 1u << 20;
    start();
    write_shards(1, 40);
    assert_int_equal(view().segments, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(many_segments_cost_neither_opens_nor_visits, setup, teardown),
        cmocka_unit_test_setup_teardown(a_crash_or_an_older_release_leaves_few_to_open, setup, teardown),
        cmocka_unit_test_setup_teardown(the_scrub_finds_missing_and_damaged_segments, setup, teardown),
        cmocka_unit_test_setup_teardown(each_start_reports_a_missing_segment_without_a_pass, setup, teardown),
        cmocka_unit_test_setup_teardown(a_pass_does_not_end_while_its_reports_are_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(the_log_alone_shows_that_a_file_is_missing, setup, teardown),
        cmocka_unit_test_setup_teardown(a_backup_shard_in_a_missing_file_is_reported_by_name, setup, teardown),
        cmocka_unit_test_setup_teardown(a_file_in_the_place_of_another_is_not_punched, setup, teardown),
        cmocka_unit_test_setup_teardown(data_segments_grow_larger_than_log_segments, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
