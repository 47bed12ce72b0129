/*
 * Goal: the cache gives the bytes of a key or a miss, whatever has happened to its file.
 * Method: a real file and real threads, behind an env that fails to order; under ThreadSanitizer too. Bytes are a function of their key.
 */
#include "common/base/extent.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "gateway/data/edge_cache.h"
#include "tests/lib/env_fault.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define THREADS 4
#define LARGE_KEYS 100 /* of CELL_BYTES_MAX: the smallest ring holds 105 */

static struct {
    char folder[64], path[96];
    struct env_fault fault;
    struct executor *loop;
    struct edge_cache_config config;
    struct edge_cache *cache;
} f;

struct lookup {
    struct task task;
    struct edge_batch *batch;
    bool is_hit;
    sem_t over;
};

static uint64_t next(uint64_t *seed)
{
    *seed = *seed * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return *seed >> 24;
}

static struct edge_key key_of(uint64_t number, uint32_t length)
{
    return (struct edge_key){ .nonce = number, .extent = { { 7 } }, .offset = 64, .length = length };
}

static struct buffer *bytes_of(const struct edge_key *key)
{
    struct buffer *buffer = buffer_new(key->length + 8);
    uint64_t seed = key->nonce;
    for (uint32_t at = 0; at < key->length; at += 8) {
        store_le64(buffer->data + at, next(&seed));
    }
    return buffer;
}

static struct edge_cache_stats stats(void)
{
    struct edge_cache_stats now;
    edge_cache_stats(f.cache, &now);
    return now;
}

static void settle(void)
{
    while (stats().queued_bytes > 0 || stats().is_loading) {
        (void)usleep(100);
    }
}

static void put(struct edge_key key)
{
    struct buffer *buffer = bytes_of(&key);
    struct edge_batch *batch = edge_batch_new(f.cache, 1);
    edge_batch_add(batch, &key, buffer, buffer->data);
    edge_batch_write(batch);
    buffer_unref(buffer);
}

static void on_read(void *data, bool is_hit)
{
    struct lookup *lookup = data;
    lookup->is_hit = is_hit;
    (void)sem_post(&lookup->over);
}

static void lookup_run(struct task *task)
{
    struct lookup *lookup = container_of(task, struct lookup, task);
    if (!edge_batch_read(lookup->batch, f.loop, on_read, lookup)) {
        on_read(lookup, false);
    }
}

/* Ends the program at a wrong byte. */
static bool has(struct edge_key key)
{
    struct buffer *wanted = bytes_of(&key), *got = buffer_new(key.length);
    struct lookup lookup = { .task.run = lookup_run, .batch = edge_batch_new(f.cache, 1) };
    (void)sem_init(&lookup.over, 0, 0);
    edge_batch_add(lookup.batch, &key, got, got->data);
    executor_post(f.loop, &lookup.task);
    (void)TEMP_FAILURE_RETRY(sem_wait(&lookup.over));
    ASSERT(IMPLIES(lookup.is_hit, memcmp(got->data, wanted->data, key.length) == 0));
    buffer_unref(wanted);
    buffer_unref(got);
    return lookup.is_hit;
}

static void cache_open(void)
{
    struct error e = ERROR_INIT;
    f.loop = env_real()->vt->executor_create(env_real(), "loop", 1);
    assert_int_equal(edge_cache_open(&f.config, &f.cache, &e), ERRC_OK);
    settle();
}

static void cache_close(void)
{
    edge_cache_stop(f.cache);
    executor_destroy(f.loop);
    edge_cache_destroy(f.cache);
}

static int setup(void **state)
{
    (void)state;
    (void)snprintf(f.folder, sizeof(f.folder), "/tmp/cairn-edge-XXXXXX");
    assert_non_null(mkdtemp(f.folder));
    (void)snprintf(f.path, sizeof(f.path), "%s/" EDGE_FILE_NAME, f.folder);
    env_fault_init(&f.fault, env_real(), NULL);
    f.config = (struct edge_cache_config){ .env = &f.fault.env, .folder = f.folder, .cluster = { { 1 } }, .bytes = EDGE_FILE_BYTES_MIN };
    cache_open();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    cache_close();
    assert_int_equal(buffer_live_bytes(), 0);
    return unlink(f.path) | rmdir(f.folder);
}

static void large_put(uint64_t first, uint64_t end)
{
    for (uint64_t i = first; i < end; i++) {
        put(key_of(i, CELL_BYTES_MAX));
    }
    settle();
}

static unsigned large_count(uint64_t first, uint64_t end)
{
    unsigned count = 0;
    for (uint64_t i = first; i < end; i++) {
        count += has(key_of(i, CELL_BYTES_MAX));
    }
    return count;
}

static void each_part_of_a_key_counts(void **state)
{
    (void)state;
    const struct edge_key key = key_of(1, 1000);
    struct edge_key others[] = { key, key, key, key };
    others[0].nonce++;
    others[1].extent.bytes[15]++;
    others[2].offset++;
    others[3].length--;
    put(key);
    settle();
    assert_true(has(key));
    cache_close();
    struct edge_file file; /* beneath the index, as where two hashes are equal */
    struct error e = ERROR_INIT;
    uint8_t room[1000];
    assert_int_equal(edge_file_open(env_real(), f.folder, f.config.cluster, f.config.bytes, &file, &e), ERRC_OK);
    assert_true(edge_file_read(&file, file.ring_bytes, &key, room));
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        assert_false(edge_file_read(&file, file.ring_bytes, &others[i], room));
    }
    edge_file_close(&file);
    cache_open();
}

static void the_oldest_go_but_for_what_is_read(void **state)
{
    (void)state;
    struct stat about;
    for (uint64_t i = 0; i < 3 * LARGE_KEYS; i += 10) {
        large_put(i, i + 10);
        assert_true(has(key_of(0, CELL_BYTES_MAX)));
    }
    assert_int_equal(large_count(1, LARGE_KEYS), 0);
    assert_int_equal(large_count(3 * LARGE_KEYS - 50, 3 * LARGE_KEYS), 50);
    assert_int_equal(stats().read_errors, 0);
    assert_true(stat(f.path, &about) == 0 && (uint64_t)about.st_size <= f.config.bytes);
}

static void a_start_finds_what_was_there_unless_the_size_is_another(void **state)
{
    (void)state;
    for (uint64_t first = 0; first < 3 * LARGE_KEYS; first += 60) {
        large_put(first, first + 60);
        cache_close();
        cache_open();
        assert_int_equal(large_count(first, first + 60), 60);
    }
    cache_close();
    f.config.bytes *= 2;
    cache_open();
    assert_int_equal(large_count(0, 3 * LARGE_KEYS), 0);
}

static void a_second_user_and_another_cluster_are_refused(void **state)
{
    (void)state;
    struct edge_cache *second = NULL;
    struct edge_cache_config config = f.config;
    struct error in_use = ERROR_INIT, foreign = ERROR_INIT;
    large_put(0, 1);
    assert_int_equal(edge_cache_open(&config, &second, &in_use), ERRC_CONFLICT);
    assert_non_null(strstr(in_use.text, "in use"));
    cache_close();
    config.cluster.bytes[0]++;
    assert_int_equal(edge_cache_open(&config, &second, &foreign), ERRC_CONFLICT);
    assert_non_null(strstr(foreign.text, "another cluster"));
    cache_open();
    assert_int_equal(large_count(0, 1), 1);
}

/* Records are short, so that heads are hit as often as bytes. */
static void file_spoil(uint64_t *seed)
{
    uint8_t bytes[300];
    struct stat about;
    int fd = open(f.path, O_RDWR);
    assert_true(fd >= 0 && fstat(fd, &about) == 0);
    for (unsigned i = 0; i < 5; i++) {
        off_t from = 4096 + (off_t)(next(seed) % 8000);
        off_t to = next(seed) % 40 == 0 ? (off_t)(next(seed) % 56) : 4096 + (off_t)(next(seed) % 8000);
        ssize_t got = pread(fd, bytes, 1 + next(seed) % sizeof(bytes), i % 2 == 0 ? to : from);
        bytes[0] ^= (uint8_t)(1u << next(seed) % 8);
        assert_true(got >= 0 && pwrite(fd, bytes, (size_t)got, to) == got);
    }
    assert_true(next(seed) % 4 != 0 || ftruncate(fd, (off_t)(next(seed) % (uint64_t)about.st_size)) == 0);
    assert_int_equal(close(fd), 0);
}

static void damage_is_a_miss_and_is_mended(void **state)
{
    (void)state;
    unsigned hits = 0, misses = 0;
    for (uint64_t round = 1; round <= 60; round++) {
        uint64_t seed = round;
        cache_close();
        assert_int_equal(unlink(f.path), 0);
        cache_open();
        for (uint32_t i = 1; i <= 60; i++) {
            put(key_of(i, 2 * i));
        }
        settle();
        file_spoil(&seed);
        if (round % 2 == 0) {
            cache_close();
            cache_open();
        }
        for (uint32_t i = 1; i <= 60; i++) {
            *(has(key_of(i, 2 * i)) ? &hits : &misses) += 1;
            put(key_of(i, 2 * i));
            settle();
            assert_true(has(key_of(i, 2 * i)));
        }
    }
    assert_true(hits > 0 && misses >= 60);
}

static void a_disk_that_fails_is_a_miss(void **state)
{
    (void)state;
    large_put(0, 2);
    env_fault_arm(&f.fault, FAULT_PWRITE, 1, true, ERRC_NO_SPACE);
    large_put(2, 4);
    assert_int_equal(stats().write_errors, 2);
    assert_int_equal(large_count(0, 4), 2);
    env_fault_arm(&f.fault, FAULT_PREAD, 1, true, ERRC_IO);
    assert_int_equal(large_count(0, 2), 0);
    assert_int_equal(stats().read_errors, 2);
    env_fault_disarm(&f.fault);
    large_put(0, 4);
    assert_int_equal(large_count(0, 4), 4);
}

static void a_disk_that_hangs_holds_bounded_memory(void **state)
{
    (void)state;
    env_fault_hang(&f.fault, FAULT_PWRITE, 1);
    for (uint64_t i = 0; i < EDGE_QUEUE_BYTES_MAX / CELL_BYTES_MAX + 3; i++) {
        put(key_of(i, CELL_BYTES_MAX));
    }
    assert_int_equal(stats().queued_bytes, EDGE_QUEUE_BYTES_MAX);
    assert_int_equal(stats().skipped_bytes, 3 * CELL_BYTES_MAX);
    env_fault_disarm(&f.fault);
}

static void *client_run(void *data)
{
    uint64_t seed = (uintptr_t)data;
    for (unsigned i = 0; i < 300; i++) {
        const struct edge_key key = key_of(next(&seed) % (2 * LARGE_KEYS), CELL_BYTES_MAX);
        if (!has(key)) {
            put(key);
        }
    }
    return NULL;
}

static void readers_race_the_writer_round_the_ring(void **state)
{
    (void)state;
    pthread_t threads[THREADS];
    large_put(0, LARGE_KEYS);
    for (uintptr_t i = 0; i < THREADS; i++) {
        assert_int_equal(pthread_create(&threads[i], NULL, client_run, (void *)(i + 1)), 0);
    }
    for (unsigned i = 0; i < THREADS; i++) {
        assert_int_equal(pthread_join(threads[i], NULL), 0);
    }
    settle();
    assert_true(stats().hit_bytes > 0 && stats().written_bytes > f.config.bytes);
    assert_int_equal(stats().read_errors, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_part_of_a_key_counts), TEST(the_oldest_go_but_for_what_is_read),
        TEST(a_start_finds_what_was_there_unless_the_size_is_another), TEST(a_second_user_and_another_cluster_are_refused),
        TEST(damage_is_a_miss_and_is_mended), TEST(a_disk_that_fails_is_a_miss), TEST(a_disk_that_hangs_holds_bounded_memory),
        TEST(readers_race_the_writer_round_the_ring),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
