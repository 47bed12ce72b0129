/*
 * Goal: a source's answers are read as it meant them, and a job's position never passes an unfinished key.
 * Method: seeded random listings in both layouts, a table of refusals, and keys that finish in a random order.
 */
#include "features/migration/copy/key_window.h"
#include "features/migration/source/source_answer.h"
#include "gateway/s3/s3_time.h"
#include "gateway/s3/s3_uri.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define SEEDS 100
#define ROWS  40

struct row {
    uint8_t key[2];
    bool is_marker, is_latest;
};

static void row_write(struct enc *xml, const struct row *row, unsigned index, uint64_t mtime_ms)
{
    const char *name = row->is_marker ? "DeleteMarker" : "Version";
    char time[S3_TIME_ISO_BYTES];
    s3_time_iso(mtime_ms, time);
    enc_format(xml, "<%s><Key>", name);
    s3_uri_encode(xml, slice_of(row->key, sizeof(row->key)), true);
    enc_format(xml, "</Key><VersionId>%u</VersionId><IsLatest>%s</IsLatest><LastModified>%s</LastModified><ETag/><Size>1</Size></%s>",
               index, row->is_latest ? "true" : "false", time, name);
}

/* In order, all rows have the same time. Where markers are listed apart, only the times give the order. */
static void listing_write(struct enc *xml, const struct row *rows, bool has_markers_apart)
{
    enc_format(xml, "<ListVersionsResult><EncodingType>url</EncodingType><IsTruncated>false</IsTruncated>");
    for (unsigned i = 0; i < 2 * ROWS; i++) {
        if ((has_markers_apart && rows[i % ROWS].is_marker) == (i >= ROWS)) {
            row_write(xml, &rows[i % ROWS], i % ROWS, has_markers_apart ? ROWS - i % ROWS : 1);
        }
    }
    enc_format(xml, "</ListVersionsResult>");
}

static void listings_keep_their_order(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        uint64_t random = seed, number;
        struct row rows[ROWS];
        struct enc xml = ENC_INIT;
        const struct remote_listing listing = { .versions = true };
        struct remote_page page;
        struct arena arena;
        for (unsigned i = 0; i < ROWS; i++) {
            const bool is_new = i == 0 || fixture_random(&random) % 5 == 0;
            rows[i] = is_new ? (struct row){ .key = { (uint8_t)(i + 1), (uint8_t)fixture_random(&random) } } : rows[i - 1];
            rows[i].is_latest = is_new;
            rows[i].is_marker = fixture_random(&random) % 3 == 0;
        }
        listing_write(&xml, rows, seed % 2 == 0);
        arena_init(&arena, REMOTE_PAGE_ARENA_BYTES);
        assert_int_equal(remote_listing_read(&listing, enc_slice(&xml), &arena, &page, NULL), ERRC_OK);
        assert_int_equal(page.count, ROWS);
        for (unsigned i = 0; i < ROWS; i++) {
            assert_true(remote_answer_number(page.entries[i].version_id, &number) && number == i);
            assert_true(slice_equal(page.entries[i].key, slice_of(rows[i].key, sizeof(rows[i].key))));
        }
        assert_int_equal(remote_listing_read(&listing, slice_of(xml.data, fixture_random(&random) % xml.len), &arena, &page, NULL),
                         ERRC_CORRUPT);
        arena_done(&arena);
        enc_free(&xml);
    }
}

static void only_s3_can_say_that_a_key_is_absent(void **state)
{
    static const struct {
        long status;
        const char *headers, *body;
        enum errc wanted;
    } rows[] = {
        { 404, "", "<Error><Code>NoSuchKey</Code></Error>", ERRC_NOT_FOUND },
        { 404, "x-amz-request-id: 1\r\n", "", ERRC_NOT_FOUND },
        { 404, "", "404 page not found", ERRC_UNAVAILABLE },
        { 404, "x-amz-request-id: 1\r\n", "<Error><Code>NoSuchBucket</Code></Error>", ERRC_UNAVAILABLE },
        { 404, "x-amz-request-id: 1\r\nX-Minio-Error-Code: NoSuchBucket\r\n", "", ERRC_UNAVAILABLE },
        { 403, "", "<Error><Code>InvalidAccessKeyId</Code></Error>", ERRC_UNAVAILABLE },
        { 403, "", "<Error><Code>AccessDenied</Code></Error>", ERRC_DENIED },
        { 301, "", "<Error><Code>PermanentRedirect</Code></Error>", ERRC_UNAVAILABLE },
    };
    (void)state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_int_equal(remote_answer_refusal(rows[i].status, slice_str(rows[i].headers), slice_str(rows[i].body), NULL), rows[i].wanted);
    }
}

static void window_play(uint64_t random)
{
    struct window_item *open[ROWS];
    struct job_feed feed = { .is_last = false };
    struct key_window window;
    key_window_init(&window);
    for (uint8_t key = 1; key <= ROWS; key++) {
        struct window_item *item = window_item_create();
        item->key = arena_copy(&item->arena, slice_of(&key, 1));
        key_window_add(&window, item);
        open[key - 1] = key_window_take(&window);
    }
    for (unsigned finished = 0; finished < ROWS;) {
        struct window_item **item = &open[fixture_random(&random) % ROWS];
        if (*item != NULL) {
            job_findings_add(&(*item)->findings, &(const struct job_finding){ .bucket = slice_str("b"), .is_seen = true, .reason = "r" });
            key_window_finish(&window, *item);
            *item = NULL;
        }
        while (finished < ROWS && open[finished] == NULL) {
            finished++;
        }
        (void)key_window_collect(&window, &feed);
        assert_int_equal(feed.key.len > 0 ? feed.key.data[0] : 0, finished);
        assert_int_equal(feed.findings.counts.seen, finished);
    }
    assert_true(list_empty(&window.items) && window.open_bytes == 0 && window.report_bytes == 0 && window.busy_count == 0);
    job_findings_clear(&feed.findings);
    enc_free(&feed.key);
}

static void the_position_follows_the_finished_keys(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        window_play(seed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(listings_keep_their_order),
        cmocka_unit_test(only_s3_can_say_that_a_key_is_absent),
        cmocka_unit_test(the_position_follows_the_finished_keys),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
