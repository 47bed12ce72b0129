/* Goal: the table of metrics configurations is bounded, follows revisions, and loses no count to threads. Filters: tests/s3. */
#include "gateway/request/bucket_meters.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define THREADS 4
#define GETS(bucket, id) "cairn_bucket_requests_total{bucket=\"" bucket "\",id=\"" id "\",kind=\"get\"} "

static struct bucket_meters *meters;

static int fresh(void **state)
{
    (void)state;
    meters = bucket_meters_create();
    return 0;
}

static int done(void **state)
{
    (void)state;
    bucket_meters_destroy(meters);
    return 0;
}

static struct meta_bucket record(const char *name, uint64_t id, uint64_t revision)
{
    return (struct meta_bucket){ .name = slice_str(name), .id = id, .revision = revision, .documents = META_DOC_BIT(META_DOC_METRICS) };
}

/* Configurations 000, 001, ... */
static void put(struct meta_bucket bucket, unsigned count, const char *filter)
{
    struct enc filters = ENC_INIT;
    for (unsigned i = 0; i < count; i++) {
        char id[12], text[256];
        (void)snprintf(id, sizeof(id), "%03u", i);
        (void)snprintf(text, sizeof(text), "<MetricsConfiguration><Id>%s</Id>%s</MetricsConfiguration>", id, filter);
        bucket_meters_filter(&filters, &(struct meta_document){ META_DOC_METRICS, slice_str(id), slice_str(text) });
    }
    bucket_meters_put(meters, &bucket, enc_slice(&filters));
    enc_free(&filters);
}

static void get(const char *bucket)
{
    bucket_meters_count(meters, &(struct metered_request){ .bucket = slice_str(bucket), .key = slice_str("key"), .status = 200 });
}

static enum bucket_meters_need look(struct meta_bucket bucket)
{
    return bucket_meters_look(meters, &bucket, slice_str("key"));
}

static bool says(const char *line)
{
    struct enc text = ENC_INIT;
    bucket_meters_write(meters, &text);
    bool found = text.len > 0 && memmem(text.data, text.len, line, strlen(line)) != NULL;
    enc_free(&text);
    return found;
}

static void counts_go_on_while_the_filter_stays(void **state)
{
    (void)state;
    assert_false(says("cairn"));
    assert_int_equal(look(record("b", 1, 5)), METERS_NEED_FILTERS);
    put(record("b", 1, 5), 1, "");
    get("b");
    assert_int_equal(look(record("b", 1, 4)), METERS_NEED_NOTHING);
    assert_int_equal(look(record("b", 1, 6)), METERS_NEED_FILTERS);
    put(record("b", 1, 6), 2, "");
    put(record("b", 1, 5), 1, ""); /* of a request that was slow */
    get("b");
    assert_true(says(GETS("b", "000") "2\n") && says(GETS("b", "001") "1\n"));
    put(record("b", 1, 7), 1, "<Filter><Prefix>k</Prefix></Filter>");
    get("b");
    assert_true(says(GETS("b", "000") "1\n") && !says("001"));
    put(record("b", 2, 1), 1, "<Filter><Prefix>k</Prefix></Filter>"); /* another bucket of that name */
    assert_true(says(GETS("b", "000") "0\n"));
    assert_int_equal(look((struct meta_bucket){ .name = slice_str("b"), .id = 2, .revision = 2 }), METERS_NEED_NOTHING);
    assert_false(bucket_meters_any(meters));
}

static void tags_are_wanted_only_behind_their_prefix(void **state)
{
    (void)state;
    put(record("b", 1, 1), 1, "<Filter><And><Prefix>ke</Prefix><Tag><Key>a</Key><Value>1</Value></Tag></And></Filter>");
    put(record("c", 2, 1), 1, "<Filter><And><Prefix>x</Prefix><Tag><Key>a</Key><Value>1</Value></Tag></And></Filter>");
    assert_int_equal(look(record("b", 1, 1)), METERS_NEED_TAGS);
    assert_int_equal(look(record("c", 2, 1)), METERS_NEED_NOTHING);
}

static void who_was_left_alone_longest_gives_way(void **state)
{
    (void)state;
    static const char *const names[] = { "a", "b", "c", "d", "e", "f", "g", "h", "i", "j" };
    for (unsigned i = 0; i < 10; i++) {
        put(record(names[i], i + 1, 1), BUCKET_METERS_MAX / 10, "");
    }
    get("a");
    assert_true(says("cairn_bucket_metrics_evicted_total 0\n"));
    put(record("new", 11, 1), 1, "");
    assert_true(says("cairn_bucket_metrics_evicted_total 1\n") && says(GETS("a", "999") "1\n"));
    assert_int_equal(look(record("b", 2, 1)), METERS_NEED_FILTERS);
    assert_int_equal(look(record("c", 3, 1)), METERS_NEED_NOTHING);
}

static void *hammer(void *data)
{
    for (unsigned i = 0; i < 5000; i++) {
        (void)look(record("b", 1, 1));
        get("b");
    }
    return data;
}

static void loops_count_while_it_changes(void **state)
{
    (void)state;
    pthread_t threads[THREADS];
    put(record("b", 1, 1), 1, "");
    for (unsigned i = 0; i < THREADS; i++) {
        assert_int_equal(pthread_create(&threads[i], NULL, hammer, NULL), 0);
    }
    for (unsigned i = 2; i < 200; i++) {
        put(record("b", 1, i), 1 + i % 3, "");
        assert_true(says(GETS("b", "000")));
    }
    for (unsigned i = 0; i < THREADS; i++) {
        assert_int_equal(pthread_join(threads[i], NULL), 0);
    }
    assert_true(says(GETS("b", "000") "20000\n"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, fresh, done)

int main(void)
{
    const struct CMUnitTest tests[] = { TEST(counts_go_on_while_the_filter_stays), TEST(tags_are_wanted_only_behind_their_prefix),
                                        TEST(who_was_left_alone_longest_gives_way), TEST(loops_count_while_it_changes) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
