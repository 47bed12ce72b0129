/* Goal: streams of several threads, hashed together, each get the MD5 of their own bytes, however they come, stop or fail. */
#include "common/base/crypto/md5_feed.h"
#include "common/base/digest.h"
#include "common/base/list.h"
#include "common/base/mem.h"

#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#define THREADS 3
#define STREAMS 40         /* more than the lanes of any processor */
#define BUFFERS 30
#define BUFFER_BYTES 200000

enum fate { WHOLE, ENDS, FAILS }; /* of a stream: a third each */

struct upload {
    struct md5_feed *feed;
    struct executor *executor;
    struct task begin;
    struct digest expected;
    unsigned seed, buffers;
    enum fate fate;
    uint64_t wanted;
    uint8_t md5[MD5_BYTES];
    sem_t *over;
};

/* A buffer in pieces that lie one behind the other, now and then with a gap. */
static void buffer_feed(struct upload *upload)
{
    struct buffer *buffer = buffer_new(BUFFER_BYTES);
    for (size_t i = 0; i < BUFFER_BYTES; i += 64) {
        buffer->data[i] = (uint8_t)rand_r(&upload->seed);
    }
    for (size_t at = 0; at < BUFFER_BYTES;) {
        size_t len = 1 + (size_t)rand_r(&upload->seed) % 90000;
        struct slice piece = slice_of(buffer->data + at, len < BUFFER_BYTES - at ? len : BUFFER_BYTES - at);
        digest_update(&upload->expected, piece.data, piece.len);
        md5_feed_add(upload->feed, buffer, piece);
        at += piece.len + (size_t)rand_r(&upload->seed) % 2;
    }
    buffer_unref(buffer);
}

static void upload_over(struct upload *upload)
{
    md5_feed_end(upload->feed);
    (void)sem_post(upload->over); /* cannot fail: far below its limit */
}

static void upload_go_on(struct upload *upload)
{
    while (md5_feed_want(upload->feed, upload->wanted)) {
        if (upload->buffers == BUFFERS) {
            if (upload->fate == WHOLE) {
                md5_feed_final(upload->feed, upload->md5);
            }
            upload_over(upload);
            return;
        }
        upload->buffers++;
        buffer_feed(upload);
        uint64_t added = md5_feed_added(upload->feed);
        uint64_t behind = (uint64_t)rand_r(&upload->seed) % (upload->seed % 2 == 0 ? BUFFER_BYTES : 20 * BUFFER_BYTES);
        upload->wanted = upload->buffers == BUFFERS ? added : added - (behind < added ? behind : added);
    }
    if (upload->buffers == BUFFERS / 2 && upload->fate == ENDS) { /* while others may be at it */
        upload_over(upload);
    } else if (upload->buffers == BUFFERS / 2 && upload->fate == FAILS) {
        md5_feed_drop(upload->feed);
        upload->buffers = BUFFERS;
    }
}

static void on_hashed(void *data)
{
    upload_go_on(data);
}

static void on_nothing(void *data)
{
    (void)data;
}

static void on_begin(struct task *task)
{
    upload_go_on(container_of(task, struct upload, begin));
}

/* helper: NULL, or ends here. */
static void streams_run(struct executor *helper)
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
        *upload = (struct upload){ .seed = i + 1, .over = &over, .fate = (enum fate)(i / THREADS % 3), .executor = executors[i % THREADS],
                                   .begin.run = on_begin };
        upload->feed = md5_feed_new(upload->executor, on_hashed, upload);
        digest_init(&upload->expected, DIGEST_MD5);
        executor_post(upload->executor, &upload->begin);
    }
    for (unsigned i = 0; i < STREAMS; i++) {
        assert_int_equal(sem_wait(&over), 0);
    }
    for (unsigned i = 0; i < THREADS; i++) {
        executor_destroy(executors[i]);
    }
    md5_feed_help(NULL);
    if (helper != NULL) { /* it may still be at a stream that has ended */
        executor_destroy(helper);
    }
    for (unsigned i = 0; i < STREAMS; i++) {
        uint8_t expected[MD5_BYTES];
        digest_final(&uploads[i].expected, expected);
        digest_done(&uploads[i].expected);
        assert_int_equal(memcmp(uploads[i].md5, expected, MD5_BYTES) == 0, uploads[i].fate == WHOLE);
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

static void on_wait(struct task *task)
{
    struct upload *upload = container_of(task, struct upload, begin);
    (void)sem_wait(upload->over); /* cannot fail: nobody interrupts it */
}

/* The stream's own executor stands still. */
static void a_long_stream_is_hashed_by_the_helper(struct executor *helper)
{
    sem_t go;
    assert_int_equal(sem_init(&go, 0, 0), 0);
    struct upload upload = { .seed = 1, .over = &go, .begin.run = on_wait };
    upload.executor = env_real()->vt->executor_create(env_real(), "loop", 1);
    digest_init(&upload.expected, DIGEST_MD5);
    executor_post(upload.executor, &upload.begin);
    upload.feed = md5_feed_new(upload.executor, on_nothing, NULL);
    md5_feed_help(helper);
    for (unsigned i = 0; i < BUFFERS; i++) {
        buffer_feed(&upload);
    }
    while (!md5_feed_want(upload.feed, md5_feed_added(upload.feed) / 2)) {
        (void)usleep(1000);
    }
    md5_feed_end(upload.feed); /* while its executor stands still: the calls are that one's */
    (void)sem_post(&go); /* cannot fail: far below its limit */
    executor_destroy(upload.executor);
    digest_done(&upload.expected);
    (void)sem_destroy(&go);
}

static void a_helper_takes_part(void **state)
{
    (void)state;
    struct executor *helper = env_real()->vt->executor_create(env_real(), "md5", 1);
    a_long_stream_is_hashed_by_the_helper(helper);
    streams_run(helper);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(streams_of_threads_share_the_lanes), cmocka_unit_test(a_helper_takes_part) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
