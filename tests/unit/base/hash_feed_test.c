/* Goal: streams of several threads, hashed together, each get the hashes of their own bytes, however they come, stop or fail. */
#include "common/base/crypto/hash_feed.h"
#include "common/base/digest.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/base/thread_shard.h"
#include "tests/lib/turn_env.h"

#include <errno.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#define THREADS      3
#define STREAMS      40 /* more than the lanes of any processor */
#define BUFFERS      30
#define BUFFER_BYTES 200000

enum fate { WHOLE, ENDS, FAILS }; /* of a stream: a third each */

struct upload {
    struct hash_feed *feed;
    struct executor *executor;
    struct task begin;
    struct digest expected, expected_sha;
    bool has_sha;
    unsigned seed, buffers;
    enum fate fate;
    uint64_t wanted;
    uint8_t md5[MD5_BYTES], sha[SHA256_BYTES];
    sem_t *over;
};

/* A buffer in pieces that lie one behind the other, now and then with a gap. */
static void buffer_feed(struct upload *upload)
{
    struct buffer *buffer = buffer_new(2 * BUFFER_BYTES);
    size_t gap_bytes = 0;
    for (size_t i = 0; i < BUFFER_BYTES; i += 64) {
        buffer->data[i] = (uint8_t)rand_r(&upload->seed);
    }
    for (size_t at = 0; at < BUFFER_BYTES;) {
        size_t len = 1 + (size_t)rand_r(&upload->seed) % 90000;
        struct slice piece = slice_of(buffer->data + gap_bytes + at, len < BUFFER_BYTES - at ? len : BUFFER_BYTES - at);
        digest_update(&upload->expected, piece.data, piece.len);
        if (upload->has_sha) {
            digest_update(&upload->expected_sha, piece.data, piece.len);
        }
        hash_feed_add(upload->feed, buffer, piece);
        at += piece.len;
        gap_bytes += (size_t)rand_r(&upload->seed) % 2;
    }
    buffer_unref(buffer);
}

static void upload_over(struct upload *upload)
{
    hash_feed_end(upload->feed);
    (void)sem_post(upload->over); /* cannot fail: far below its limit */
}

static void upload_go_on(struct upload *upload)
{
    while (hash_feed_want(upload->feed, upload->wanted)) {
        if (upload->buffers == BUFFERS) {
            if (upload->fate == WHOLE) {
                hash_feed_final(upload->feed, HASH_MD5, upload->md5);
            }
            if (upload->fate == WHOLE && upload->has_sha) {
                hash_feed_final(upload->feed, HASH_SHA256, upload->sha);
            }
            upload_over(upload);
            return;
        }
        upload->buffers++;
        buffer_feed(upload);
        uint64_t added = hash_feed_added(upload->feed);
        uint64_t behind = (uint64_t)rand_r(&upload->seed) % (upload->seed % 2 == 0 ? BUFFER_BYTES : 20 * BUFFER_BYTES);
        upload->wanted = upload->buffers == BUFFERS ? added : added - (behind < added ? behind : added);
    }
    if (rand_r(&upload->seed) % 2 == 0) {
        hash_feed_hurry(upload->feed);
    }
    if (upload->buffers == BUFFERS / 2 && upload->fate == ENDS) { /* while others may be at it */
        upload_over(upload);
    } else if (upload->buffers == BUFFERS / 2 && upload->fate == FAILS) {
        hash_feed_drop(upload->feed);
        upload->buffers = BUFFERS;
    }
}

static void on_hashed(void *data)
{
    upload_go_on(data);
}

static void on_begin(struct task *task)
{
    upload_go_on(container_of(task, struct upload, begin));
}

/* pool: NULL, or ends here. */
static void streams_run(struct executor *pool)
{
    struct executor *executors[THREADS];
    struct upload *uploads = mem_zalloc(STREAMS * sizeof(*uploads));
    sem_t over;
    assert_int_equal(sem_init(&over, 0, 0), 0);
    for (unsigned i = 0; i < THREADS; i++) {
        executors[i] = env_real()->vt->executor_create(env_real(), "loop", 1);
    }
    for (unsigned i = 0; i < STREAMS; i++) {
        struct upload *upload = &uploads[i];
        *upload = (struct upload){
            .seed = i + 1, .over = &over, .fate = (enum fate)(i / THREADS % 3), .executor = executors[i % THREADS], .begin.run = on_begin
        };
        upload->has_sha = i % 4 == 0;
        thread_shard_number_set(i % THREADS); /* as if its executor made the feed */
        upload->feed = hash_feed_new(&(struct hash_feed_params){ .executor = upload->executor,
                                                                 .length = BUFFERS * BUFFER_BYTES,
                                                                 .computes = { [HASH_MD5] = true, [HASH_SHA256] = upload->has_sha },
                                                                 .on_hashed = on_hashed,
                                                                 .data = upload });
        digest_init(&upload->expected_sha, DIGEST_SHA256);
        digest_init(&upload->expected, DIGEST_MD5);
        executor_post(upload->executor, &upload->begin);
    }
    for (unsigned i = 0; i < STREAMS; i++) {
        assert_int_equal(TEMP_FAILURE_RETRY(sem_wait(&over)), 0);
    }
    for (unsigned i = 0; i < THREADS; i++) {
        executor_destroy(executors[i]);
    }
    hash_feed_use_pool(NULL, 0);
    if (pool != NULL) { /* it may still be at a stream that has ended */
        executor_destroy(pool);
    }
    for (unsigned i = 0; i < STREAMS; i++) {
        uint8_t expected[SHA256_BYTES];
        digest_final(&uploads[i].expected, expected);
        digest_done(&uploads[i].expected);
        assert_int_equal(memcmp(uploads[i].md5, expected, MD5_BYTES) == 0, uploads[i].fate == WHOLE);
        digest_final(&uploads[i].expected_sha, expected);
        digest_done(&uploads[i].expected_sha);
        assert_int_equal(memcmp(uploads[i].sha, expected, SHA256_BYTES) == 0, uploads[i].fate == WHOLE && uploads[i].has_sha);
    }
    assert_int_equal(buffer_live_bytes(), 0);
    buffer_trim();
    (void)sem_destroy(&over);
    mem_free(uploads);
}

static void streams_of_threads_share_the_lanes(void **state)
{
    (void)state;
    streams_run(NULL);
}

static void a_pool_takes_part(void **state)
{
    (void)state;
    struct executor *pool = env_real()->vt->executor_create(env_real(), "hash", 4);
    hash_feed_use_pool(pool, 4);
    streams_run(pool);
}

static void groups_share_a_larger_pool(void **state)
{
    (void)state;
    struct executor *pool = env_real()->vt->executor_create(env_real(), "hash", 8);
    hash_feed_use_pool(pool, 8);
    streams_run(pool);
}

/* ---- when long streams are hashed: one thread, in virtual time ---- */

#define HALF_BYTES (HASH_FEED_LONG_BYTES / 2)

struct pair {
    struct turn_env env;
    struct hash_feed *first, *second;
    bool is_notified;
};

static void on_pair_hashed(void *data)
{
    ((struct pair *)data)->is_notified = true;
}

static bool pair_is_notified(void *data)
{
    return ((struct pair *)data)->is_notified;
}

static void half_add(struct hash_feed *feed)
{
    struct buffer *buffer = buffer_new(HALF_BYTES);
    memset(buffer->data, 'a', HALF_BYTES);
    hash_feed_add(feed, buffer, slice_of(buffer->data, HALF_BYTES));
    buffer_unref(buffer);
}

/* The first stream wants its first half, and waits because the second has no bytes yet. */
static void pair_open(struct pair *pair)
{
    turn_env_init(&pair->env);
    pair->is_notified = false;
    const struct hash_feed_params params = { .executor = &pair->env.executor.executor,
                                             .length = 2 * HALF_BYTES,
                                             .computes[HASH_MD5] = true,
                                             .on_hashed = on_pair_hashed,
                                             .data = pair };
    hash_feed_use_pool(params.executor, HASH_KIND_COUNT);
    pair->first = hash_feed_new(&params);
    pair->second = hash_feed_new(&params);
    half_add(pair->first);
    assert_false(hash_feed_want(pair->first, HALF_BYTES));
    assert_int_equal(turn_env_drain(&pair->env), 0);
}

/* Expects that everything is hashed without any more time passing. */
static void pair_close(struct pair *pair)
{
    (void)turn_env_drain(&pair->env);
    assert_true(pair->is_notified);
    assert_int_equal(buffer_live_bytes(), 0);
    hash_feed_end(pair->first);
    hash_feed_end(pair->second);
    hash_feed_use_pool(NULL, 0);
    turn_env_done(&pair->env);
    buffer_trim();
}

static void a_stream_waits_until_the_other_has_bytes(void **state)
{
    (void)state;
    struct pair pair;
    pair_open(&pair);
    half_add(pair.second);
    pair_close(&pair);
}

static void a_stream_does_not_wait_for_one_that_failed(void **state)
{
    (void)state;
    struct pair pair;
    pair_open(&pair);
    hash_feed_drop(pair.second);
    pair_close(&pair);
}

static void a_blocked_stream_does_not_wait(void **state)
{
    (void)state;
    struct pair pair;
    pair_open(&pair);
    hash_feed_hurry(pair.first);
    pair_close(&pair);
}

static void a_complete_stream_does_not_wait(void **state)
{
    (void)state;
    struct pair pair;
    pair_open(&pair);
    half_add(pair.first);
    assert_false(hash_feed_want(pair.first, 2 * HALF_BYTES));
    pair_close(&pair);
}

static void the_wait_for_a_silent_stream_is_limited(void **state)
{
    (void)state;
    struct pair pair;
    pair_open(&pair);
    assert_true(turn_env_run(&pair.env, pair_is_notified, &pair, HASH_FEED_PATIENCE_MS + 1));
    pair_close(&pair);
}

static void a_stream_outlives_the_pool(void **state)
{
    (void)state;
    struct pair pair;
    pair_open(&pair);
    hash_feed_use_pool(NULL, 0);
    pair_close(&pair);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(streams_of_threads_share_the_lanes),
        cmocka_unit_test(a_pool_takes_part),
        cmocka_unit_test(groups_share_a_larger_pool),
        cmocka_unit_test(a_stream_waits_until_the_other_has_bytes),
        cmocka_unit_test(a_stream_does_not_wait_for_one_that_failed),
        cmocka_unit_test(a_blocked_stream_does_not_wait),
        cmocka_unit_test(a_complete_stream_does_not_wait),
        cmocka_unit_test(the_wait_for_a_silent_stream_is_limited),
        cmocka_unit_test(a_stream_outlives_the_pool),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
