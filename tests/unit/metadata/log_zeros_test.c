/*
 * Goal: the zeros that a mirror writes ahead of its records never cost a record, and never look like damage.
 *
 * Method: a log with small segments on a simulated disk. Its power is cut before every change of a file, and changes can fail.
 */
#include "common/base/mem.h"
#include "metadata/log/mirror.h"
#include "metadata/log/mirror_files.h"
#include "tests/lib/dir_fault.h"
#include "tests/sim/lib/env_sim.h"
#include "tests/sim/lib/seed_loop.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define SMALL_SEGMENT_BYTES (32u << 10)
#define LARGE_DISK_BYTES (64u << 20)
#define DATA_BYTES 200
#define RECORDS_MAX 1000

struct test_log {
    struct env_sim *sim;
    struct env *env;
    struct mirror mirror;
    uint64_t last;                /* the last acknowledged record */
    uint32_t chains[RECORDS_MAX]; /* after each record */
};

static void mirror_setup(struct mirror *mirror, struct env *env, const char *path)
{
    mirror_init(mirror, env, (struct cluster_id){ { 1 } }, (struct disk_id){ { 2 } }, path);
    mirror->segment_bytes = SMALL_SEGMENT_BYTES;
}

static void mirror_make(struct mirror *mirror, struct env *env, const char *path)
{
    assert_int_equal(env->vt->mkdir(env, path, NULL), ERRC_OK);
    assert_int_equal(env->vt->fsync_dir(env, "/", NULL), ERRC_OK);
    mirror_setup(mirror, env, path);
    assert_int_equal(mirror_create(mirror, NULL), ERRC_OK);
}

/* Appends that many records in one write. */
static enum errc batch_append(struct test_log *log, uint64_t count)
{
    struct enc records = ENC_INIT;
    const uint64_t first = log->last + 1;
    assert_true(first + count <= RECORDS_MAX);
    for (uint64_t index = first; index < first + count; index++) {
        uint8_t data[DATA_BYTES];
        memset(data, (uint8_t)env_sim_random(log->sim), sizeof(data));
        log->chains[index] =
            log_record_encode(&records, log->mirror.cluster, index, 1, 1, first, log->chains[index - 1], slice_of(data, sizeof(data)));
    }
    const enum errc rc = mirror_append(&log->mirror, enc_slice(&records), first, log->chains[log->last], NULL);
    if (rc == ERRC_OK) {
        log->last += count;
    }
    enc_free(&records);
    return rc;
}

static void records_append(struct test_log *log, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        assert_int_equal(batch_append(log, 1), ERRC_OK);
    }
}

static uint64_t segment_size(const struct test_log *log)
{
    struct env_stat stat;
    assert_int_equal(log->env->vt->stat_file(log->env, log->mirror.segment, &stat, NULL), ERRC_OK);
    return stat.size;
}

/* The log ends in zeros afterwards. */
static void test_log_open(struct test_log *log, uint64_t seed, uint64_t disk_bytes)
{
    *log = (struct test_log){ .sim = env_sim_create(seed, disk_bytes) };
    log->env = env_sim_env(log->sim);
    mirror_make(&log->mirror, log->env, "/d0");
    records_append(log, 10);
    assert_true(segment_size(log) > log->mirror.segment_end);
}

static void test_log_close(struct test_log *log)
{
    mirror_done(&log->mirror);
    env_sim_destroy(log->sim);
}

static void expect_records(const struct test_log *log, struct mirror *mirror)
{
    struct log_contents contents;
    struct error e = ERROR_INIT;
    if (mirror_log_load(mirror, &contents, &e) != ERRC_OK) {
        fail_msg("%s", e.text);
    }
    assert_true(contents.count >= log->last);
    assert_int_equal(contents.chain, log->chains[contents.count]);
    log_contents_free(&contents);
}

static void expect_records_after_power_cut(void *data)
{
    struct test_log *log = data;
    struct mirror mirror;
    struct env_sim *crashed = env_sim_crash_clone(log->sim, env_sim_random(log->sim));
    mirror_setup(&mirror, env_sim_env(crashed), "/d0");
    expect_records(log, &mirror);
    mirror_done(&mirror);
    env_sim_destroy(crashed);
}

static void most_appends_do_not_grow_the_file(void **state)
{
    (void)state;
    struct test_log log;
    unsigned growths = 0;
    test_log_open(&log, 1, LARGE_DISK_BYTES);
    for (unsigned i = 0; i < 100; i++) {
        const uint64_t size = segment_size(&log);
        records_append(&log, 1);
        growths += segment_size(&log) != size;
    }
    assert_in_range(growths, 1, 25);
    test_log_close(&log);
}

static void power_cuts_keep_every_acknowledged_record(void **state)
{
    (void)state;
    struct seed_loop loop = seed_loop_begin(SIMULATION_LOG_ZEROS, 1, 8);
    while (seed_loop_next(&loop)) {
        struct test_log log;
        test_log_open(&log, loop.seed, LARGE_DISK_BYTES);
        env_sim_on_change(log.sim, expect_records_after_power_cut, &log);
        records_append(&log, 140);
        assert_true(log.mirror.segment_first > 1);
        for (unsigned i = 0; i < 30; i++) {
            const uint64_t actions = env_sim_random(log.sim);
            if ((actions & 1) != 0) {
                mirror_roll(&log.mirror);
            }
            if ((actions & 6) == 0) {
                log.last -= 1 + env_sim_random(log.sim) % 8;
                assert_int_equal(mirror_truncate(&log.mirror, log.last + 1, NULL), ERRC_OK);
            }
            if ((actions & 24) == 0) {
                mirror_close(&log.mirror);
                expect_records(&log, &log.mirror);
            }
            assert_int_equal(batch_append(&log, 1 + env_sim_random(log.sim) % 6), ERRC_OK);
            records_append(&log, (unsigned)(env_sim_random(log.sim) % 6));
        }
        test_log_close(&log);
    }
}

/* Takes the steps of start_finish(). Writing the state syncs the directory, so that a removed segment cannot return later. */
static void test_log_restart(struct test_log *log)
{
    static const struct mirror_state state;
    mirror_close(&log->mirror);
    expect_records(log, &log->mirror);
    assert_int_equal(mirror_state_write(&log->mirror, &state, NULL), ERRC_OK);
}

/* Removes six writes and two segments while the nth change of a file fails. Returns false if that needs fewer changes. */
static bool truncation_with_error(uint64_t seed, long nth)
{
    struct test_log log;
    struct dir_fault fault;
    test_log_open(&log, seed, LARGE_DISK_BYTES);
    const uint64_t last_kept = log.last;
    for (unsigned i = 0; i < 6; i++) {
        assert_int_equal(batch_append(&log, 12), ERRC_OK);
    }
    for (unsigned i = 0; i < 2; i++) {
        mirror_roll(&log.mirror);
        records_append(&log, 1);
        assert_int_equal(log.mirror.segment_first, log.last);
    }
    mirror_done(&log.mirror);
    dir_fault_init(&fault, log.env);
    fault.sync_failed = env_sim_sync_failed;
    mirror_setup(&log.mirror, &fault.env, "/d0");
    expect_records(&log, &log.mirror);

    log.last = last_kept;
    env_sim_on_change(log.sim, expect_records_after_power_cut, &log);
    atomic_store(&fault.changes, 0);
    atomic_store(&fault.fail_change, nth);
    const enum errc rc = mirror_truncate(&log.mirror, last_kept + 1, NULL);
    const bool has_failed = atomic_load(&fault.changes) >= nth;
    assert_int_equal(rc, has_failed ? ERRC_IO : ERRC_OK);
    expect_records_after_power_cut(&log);

    /* The voter restarts without a power cut, and the leader repeats its request. */
    atomic_store(&fault.fail_change, 0);
    test_log_restart(&log);
    assert_int_equal(mirror_truncate(&log.mirror, last_kept + 1, NULL), ERRC_OK);
    records_append(&log, 3);
    expect_records_after_power_cut(&log);
    test_log_close(&log);
    return has_failed;
}

static void a_failed_truncation_is_reported_and_can_be_repeated(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 8; seed++) {
        long nth = 1;
        while (truncation_with_error(seed, nth)) {
            nth++;
        }
        assert_true(nth > 8);
    }
}

static void a_copy_continues_after_the_last_record(void **state)
{
    (void)state;
    struct test_log log;
    test_log_open(&log, 1, LARGE_DISK_BYTES);
    struct mirror source = log.mirror;
    mirror_make(&log.mirror, log.env, "/d1");
    assert_int_equal(mirror_log_copy(&log.mirror, &source, log.last, NULL), ERRC_OK);
    records_append(&log, 3);
    mirror_close(&log.mirror);
    expect_records(&log, &log.mirror);
    mirror_done(&source);
    test_log_close(&log);
}

static void records_can_use_the_last_free_bytes(void **state)
{
    (void)state;
    for (uint64_t disk_bytes = 8192; disk_bytes < SMALL_SEGMENT_BYTES; disk_bytes += 4096) {
        struct test_log log;
        enum errc rc = ERRC_OK;
        test_log_open(&log, 1, disk_bytes);
        while (rc == ERRC_OK) {
            rc = batch_append(&log, 1);
        }
        assert_int_equal(rc, ERRC_NO_SPACE);
        assert_int_equal(log.last, (disk_bytes - SEGMENT_HEADER_BYTES) / (LOG_RECORD_HEADER_BYTES + DATA_BYTES));
        expect_records_after_power_cut(&log);
        test_log_close(&log);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(most_appends_do_not_grow_the_file),
        cmocka_unit_test(power_cuts_keep_every_acknowledged_record),
        cmocka_unit_test(a_failed_truncation_is_reported_and_can_be_repeated),
        cmocka_unit_test(a_copy_continues_after_the_last_record),
        cmocka_unit_test(records_can_use_the_last_free_bytes),
    };
    cmocka_set_test_filter(seed_loop_setup());
    return cmocka_run_group_tests(tests, NULL, NULL);
}
