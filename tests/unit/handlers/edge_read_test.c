/*
 * Goal: what a gateway with a cache asks of voters and nodes, and when an answer of a moment ago counts.
 * Method: the whole gateway on virtual time. The cache has a real file; its threads are queues of that time, which can be held up.
 */
#include "gateway/data/edge_cache.h"
#include "gateway/request/gateway_state.h"
#include "gateway/request/object/edge_answers.h"
#include "gateway/s3/s3_tags.h"
#include "tests/unit/handlers/s3_world.h"

#include <unistd.h>

#define OBJECT_BYTES 1234567
#define TAGS(seconds) "<Tagging><TagSet><Tag><Key>" S3_STALE_TAG "</Key><Value>" seconds "</Value></Tag></TagSet></Tagging>"

static struct {
    char folder[64];
    struct env_vt env_vt;
    struct env env;
    struct executor_vt executor_vt;
    bool hangs;        /* the next task of a thread ... */
    struct task *hung; /* ... is kept here */
    struct edge_cache *cache;
    struct edge_answers *answers;
    uint8_t object[OBJECT_BYTES];
} f;

static void thread_post(struct executor *executor, struct task *task)
{
    (void)executor;
    if (f.hangs) {
        f.hangs = false;
        f.hung = task;
    } else {
        executor_post(&world.env.executor.executor, task);
    }
}

static void thread_destroy(struct executor *executor)
{
    (void)turn_env_drain(&world.env);
    mem_free(executor);
}

static struct executor *thread_create(struct env *env, const char *name, unsigned threads)
{
    struct executor *executor = world.env.env.vt->executor_create(&world.env.env, name, threads);
    (void)env;
    f.executor_vt = *executor->vt;
    f.executor_vt.post = thread_post;
    f.executor_vt.destroy = thread_destroy;
    executor->vt = &f.executor_vt;
    return executor;
}

static uint64_t virtual_now_ns(struct env *env)
{
    (void)env;
    return world.env.now_ns;
}

static void time_pass(uint64_t ms)
{
    uint64_t end_ns = world.env.now_ns + ms * UINT64_C(1000000);
    assert_true(turn_env_run(&world.env, NULL, NULL, ms));
    world.env.now_ns = end_ns; /* it stood at the last timer */
}

/* As another gateway would: this one does not hear of it. */
static void elsewhere(const char *method, const char *target, struct slice body)
{
    struct exchange x;
    world.gateway->config.edge_answers = NULL;
    call_bytes(&x, method, target, NULL, body);
    assert_in_range(x.status, 200, 204);
    exchange_free(&x);
    world.gateway->config.edge_answers = f.answers;
}

static int edge_open(void **state)
{
    struct error e = ERROR_INIT;
    (void)world_open(state);
    (void)snprintf(f.folder, sizeof(f.folder), "/tmp/cairn-edge-XXXXXX");
    assert_non_null(mkdtemp(f.folder));
    f.env_vt = *env_real()->vt;
    f.env_vt.now_ns = virtual_now_ns;
    f.env_vt.executor_create = thread_create;
    f.env.vt = &f.env_vt;
    const struct edge_cache_config config = { .env = &f.env, .folder = f.folder, .bytes = EDGE_FILE_BYTES_MIN };
    assert_int_equal(edge_cache_open(&config, &f.cache, &e), ERRC_OK);
    world.gateway->config.edge_cache = f.cache;
    f.answers = edge_answers_create(&f.env, world.session);
    for (uint32_t i = 0; i < OBJECT_BYTES; i++) {
        f.object[i] = (uint8_t)(i * 2654435761u >> 13);
    }
    elsewhere("PUT", "/bucket", SLICE_EMPTY);
    elsewhere("PUT", "/bucket/large", slice_of(f.object, OBJECT_BYTES));
    elsewhere("PUT", "/bucket/key", slice_str("old"));
    return 0;
}

static int edge_close(void **state)
{
    char *path = mem_format("%s/" EDGE_FILE_NAME, f.folder);
    edge_cache_stop(f.cache);
    edge_answers_destroy(f.answers);
    edge_cache_destroy(f.cache);
    assert_int_equal(unlink(path) | rmdir(f.folder), 0);
    mem_free(path);
    return world_close(state);
}

/* Returns how many cells the nodes have given. */
static uint64_t large_read(size_t first, size_t end)
{
    struct exchange x;
    uint64_t before = world.node.cells_read;
    char *range = mem_format("Range: bytes=%zu-%zu\n", first, end - 1);
    call(&x, "GET", "/bucket/large", range, NULL);
    assert_int_equal(x.status, 206);
    assert_int_equal(x.out.len, end - first);
    assert_memory_equal(x.out.data, f.object + first, end - first);
    exchange_free(&x);
    mem_free(range);
    return world.node.cells_read - before;
}

/* Returns how many questions it took. */
static unsigned key_read(const char *text)
{
    time_pass(1);
    unsigned before = world.questions;
    expect("GET", "/bucket/key", NULL, NULL, 200, text);
    return world.questions - before;
}

static void key_keep(const char *tags)
{
    elsewhere("PUT", "/bucket?tagging", slice_str(tags));
    assert_int_equal(key_read("old"), 2);
    assert_int_equal(key_read("old"), 1);
    assert_int_equal(key_read("old"), 0);
}

static void each_cell_is_fetched_once_and_each_read_asks_once(void **state)
{
    (void)state;
    assert_int_equal(large_read(5, 6), 1);
    assert_int_equal(large_read(0, CELL_BYTES_MAX), 0);
    assert_int_equal(large_read(OBJECT_BYTES - 1, OBJECT_BYTES), 1);
    assert_true(large_read(0, OBJECT_BYTES) > 0);
    for (size_t first = 0; first < OBJECT_BYTES; first += 99991) {
        assert_int_equal(large_read(first, first + (OBJECT_BYTES - first + 1) / 2), 0);
    }
    elsewhere("PUT", "/bucket?tagging", slice_str(TAGS("0")));
    assert_int_equal(key_read("old"), 2);
    assert_int_equal(key_read("old"), 1);
    assert_int_equal(key_read("old"), 1);
}

static void what_was_decoded_is_kept_too(void **state)
{
    (void)state;
    world.node.disks[0].fail = world.node.disks[3].fail = ERRC_IO;
    assert_true(large_read(0, OBJECT_BYTES) > 0);
    assert_true(world.store.reads_decoded > 0);
    assert_int_equal(large_read(0, OBJECT_BYTES), 0);
}

static void a_cache_that_hangs_is_passed_by_until_it_answers(void **state)
{
    (void)state;
    assert_int_equal(large_read(0, 10), 1);
    f.hangs = true;
    assert_int_equal(large_read(0, 10), 1);
    uint64_t before_ns = world.env.now_ns;
    assert_int_equal(large_read(0, 10), 1);
    assert_true(world.env.now_ns - before_ns < UINT64_C(100000000));
    f.hung->run(f.hung);
    time_pass(1);
    assert_int_equal(large_read(0, 10), 0);
}

static void an_answer_and_its_pin_last_for_the_seconds(void **state)
{
    (void)state;
    struct exchange x;
    char room[16];
    uint64_t index = world.index;
    key_keep(TAGS("5"));
    elsewhere("PUT", "/bucket/key", slice_str("new"));
    time_pass(4900);
    assert_int_equal(key_read("old"), 0);
    call(&x, "HEAD", "/bucket/key", NULL, NULL);
    assert_string_equal(header_of(&x, "Age", room, sizeof(room)), "4");
    exchange_free(&x);
    assert_int_equal(session_oldest_read(world.session), index + 1);
    time_pass(100);
    assert_int_equal(key_read("new"), 1);
    time_pass(7100);
    assert_int_equal(session_oldest_read(world.session), UINT64_MAX);
}

static void another_revision_of_the_bucket_ends_its_answers(void **state)
{
    (void)state;
    key_keep(TAGS("300"));
    elsewhere("PUT", "/bucket/key", slice_str("new"));
    elsewhere("DELETE", "/bucket?tagging", SLICE_EMPTY);
    (void)large_read(0, 1);
    assert_int_equal(key_read("new"), 1);
    assert_int_equal(key_read("new"), 1);
}

static void an_answer_that_an_own_write_has_overtaken_is_not_kept(void **state)
{
    (void)state;
    struct exchange x;
    key_keep(TAGS("300"));
    exchange_init(&x, "GET", "/bucket/key", "Cache-Control: no-cache\n", SLICE_EMPTY);
    exchange_sign(&x);
    world.handler.on_request(world.handler.data, &x.http); /* the metadata have answered, and the answer is on its way */
    world.env.now_ns++;
    edge_answers_changed(f.answers, slice_str("bucket"), slice_str("key"));
    assert_true(turn_env_run(&world.env, exchange_over, &x, 1000));
    exchange_free(&x);
    assert_int_equal(key_read("old"), 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, edge_open, edge_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_cell_is_fetched_once_and_each_read_asks_once), TEST(what_was_decoded_is_kept_too),
        TEST(a_cache_that_hangs_is_passed_by_until_it_answers), TEST(an_answer_and_its_pin_last_for_the_seconds),
        TEST(another_revision_of_the_bucket_ends_its_answers), TEST(an_answer_that_an_own_write_has_overtaken_is_not_kept),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
