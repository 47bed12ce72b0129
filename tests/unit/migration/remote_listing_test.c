/* Goal: a listing visits every version once however the service writes its markers, and a missing field is an error. */
#include "features/remote/remote_answer.h"
#include "features/remote/remote_listing.h"
#include "gateway/s3/s3_uri.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>

#define SEEDS     400
#define KEYS      12
#define KEY_BYTES 4
#define TIME      "<LastModified>2026-01-01T00:00:00Z</LastModified>"

enum markers { MARKERS_ENCODED, MARKERS_RAW, MARKERS_KEY_ONLY, MARKERS_ABSENT, MARKERS_COUNT };

/* Each key has the versions 0 and 1. Row n is version n % 2 of key n / 2. */
struct service {
    char keys[KEYS][KEY_BYTES + 2];
    enum markers markers;
};

static int key_compare(const void *left, const void *right)
{
    return strcmp(left, right);
}

static void service_init(struct service *service, uint64_t *random)
{
    *service = (struct service){ .markers = (enum markers)(fixture_random(random) % MARKERS_COUNT) };
    for (unsigned i = 0; i < KEYS; i++) {
        for (unsigned k = 0; k < KEY_BYTES; k++) {
            service->keys[i][k] = "%3A+:"[fixture_random(random) % 5];
        }
        service->keys[i][KEY_BYTES] = (char)('a' + i);
    }
    qsort(service->keys, KEYS, sizeof(service->keys[0]), key_compare);
}

static void page_write(const struct service *service, const struct remote_listing *listing, unsigned limit, struct enc *xml)
{
    unsigned row = 0;
    while (row < 2 * KEYS && slice_compare(slice_str(service->keys[row / 2]), listing->after_key) <= 0) {
        row += 2;
    }
    row -= row > 0 && slice_equal_str(listing->after_key, service->keys[row / 2 - 1]) && slice_equal_str(listing->after_version, "0");
    enc_format(xml, "<ListVersionsResult><EncodingType>url</EncodingType>");
    for (; row < 2 * KEYS && limit > 0; row++, limit--) {
        enc_format(xml, "<DeleteMarker><IsLatest>false</IsLatest>" TIME "<VersionId>%u</VersionId><Key>", row % 2);
        s3_uri_encode(xml, slice_str(service->keys[row / 2]), true);
        enc_format(xml, "</Key></DeleteMarker>");
    }
    const char *last = row > 0 ? service->keys[(row - 1) / 2] : "";
    enc_format(xml, "<IsTruncated>%s</IsTruncated><NextKeyMarker>", row < 2 * KEYS ? "true" : "false");
    if (service->markers == MARKERS_RAW) {
        enc_format(xml, "%s", last);
    } else if (service->markers != MARKERS_ABSENT) {
        s3_uri_encode(xml, slice_str(last), true);
    }
    enc_format(xml, "</NextKeyMarker>");
    if (service->markers < MARKERS_KEY_ONLY) {
        enc_format(xml, "<NextVersionIdMarker>%u</NextVersionIdMarker>", (row - 1) % 2);
    }
    enc_format(xml, "</ListVersionsResult>");
}

static void markers_skip_and_repeat_nothing(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        REMOTE_SCRATCH(arena);
        REMOTE_SCRATCH(markers);
        struct remote_listing listing = { .versions = true };
        struct remote_page page;
        struct service service;
        uint64_t random = seed;
        unsigned row = 0;
        service_init(&service, &random);
        do {
            struct enc xml = ENC_INIT;
            page_write(&service, &listing, 1 + (unsigned)(fixture_random(&random) % 4), &xml);
            assert_int_equal(remote_listing_read(&listing, enc_slice(&xml), &arena, &page, NULL), ERRC_OK);
            for (uint32_t i = 0; i < page.count; i++, row++) {
                assert_true(row < 2 * KEYS && slice_equal_str(page.entries[i].key, service.keys[row / 2]));
                assert_true(slice_equal_str(page.entries[i].version_id, row % 2 == 0 ? "0" : "1"));
            }
            enc_free(&xml);
        } while (remote_listing_advance(&listing, &page, &markers));
        assert_int_equal(row, 2 * KEYS);
    }
}

static void every_field_is_needed(void **state)
{
    static const char *const parts[] = { "<ListVersionsResult>",
                                         "<IsTruncated>false</IsTruncated>",
                                         "<Version>",
                                         "<Key>k</Key>",
                                         TIME,
                                         "<Size>1</Size>",
                                         "<ETag>e</ETag>",
                                         "<VersionId>v</VersionId>",
                                         "<IsLatest>true</IsLatest>",
                                         "</Version></ListVersionsResult>" };
    const size_t count = sizeof(parts) / sizeof(parts[0]);
    const struct remote_listing listing = { .versions = true };
    (void)state;
    for (size_t absent = 0; absent <= count; absent++) {
        REMOTE_SCRATCH(arena);
        struct enc xml = ENC_INIT;
        struct remote_page page;
        for (size_t i = 0; i < count; i++) {
            enc_format(&xml, "%s", i == absent ? "" : parts[i]);
        }
        assert_int_equal(remote_listing_read(&listing, enc_slice(&xml), &arena, &page, NULL), absent < count ? ERRC_CORRUPT : ERRC_OK);
        enc_free(&xml);
    }
}

static void a_token_must_advance(void **state)
{
    REMOTE_SCRATCH(arena);
    REMOTE_SCRATCH(markers);
    const struct slice xml = slice_str("<ListBucketResult><EncodingType>url</EncodingType><IsTruncated>true</IsTruncated>"
                                       "<NextContinuationToken>a+%41</NextContinuationToken></ListBucketResult>");
    struct remote_listing listing = { .uses_tokens = true };
    struct remote_page page;
    (void)state;
    assert_int_equal(remote_listing_read(&listing, xml, &arena, &page, NULL), ERRC_OK);
    assert_true(remote_listing_advance(&listing, &page, &markers) && slice_equal_str(listing.token, "a+%41"));
    assert_int_equal(remote_listing_read(&listing, xml, &arena, &page, NULL), ERRC_CORRUPT);
}

static bool token_follow(struct remote_listing *listing, const char *entries, unsigned token, struct arena *markers)
{
    REMOTE_SCRATCH(arena);
    struct remote_page page;
    const char *xml = arena_format(&arena,
                                   "<ListBucketResult><IsTruncated>true</IsTruncated>%s"
                                   "<NextContinuationToken>%u</NextContinuationToken></ListBucketResult>",
                                   entries, token);
    return remote_listing_read(listing, slice_str(xml), &arena, &page, NULL) == ERRC_OK && remote_listing_advance(listing, &page, markers);
}

/* Follows pages whose tokens count up, and go back to `cycle_start` after `token_count`. Returns how many pages were accepted. */
static unsigned cycle_follow(const char *entries, unsigned cycle_start, unsigned token_count, unsigned pages_max)
{
    REMOTE_SCRATCH(markers);
    struct remote_listing listing = { .uses_tokens = true };
    for (unsigned i = 0; i < pages_max; i++) {
        const unsigned token = i < token_count ? i : cycle_start + (i - cycle_start) % (token_count - cycle_start);
        if (!token_follow(&listing, entries, token, &markers)) {
            return i;
        }
    }
    return pages_max;
}

#define ONE_ENTRY "<CommonPrefixes><Prefix>a/</Prefix></CommonPrefixes>"

static void pages_are_followed_until_they_cycle(void **state)
{
    (void)state;
    for (unsigned token_count = 1; token_count <= 20; token_count++) {
        for (unsigned cycle_start = 0; cycle_start < token_count; cycle_start++) {
            assert_in_range(cycle_follow("", cycle_start, token_count, 200), token_count, 9 * token_count);
            assert_in_range(cycle_follow(ONE_ENTRY, cycle_start, token_count, 200), token_count, 9 * token_count);
        }
    }
    assert_int_equal(cycle_follow("", 0, 5000, 5000), 5000);
}

static void a_listing_may_go_back_twice(void **state)
{
    static const unsigned tokens[] = { 1, 2, 1, 2, 1, 2, 3, 4, 5 };
    REMOTE_SCRATCH(markers);
    struct remote_listing listing = { .uses_tokens = true };
    (void)state;
    for (size_t i = 0; i < sizeof(tokens) / sizeof(tokens[0]); i++) {
        assert_true(token_follow(&listing, ONE_ENTRY, tokens[i], &markers));
    }
}

static void a_damaged_object_is_no_throttling(void **state)
{
    const struct slice pause = slice_str("Retry-After: 60\r\n");
    (void)state;
    assert_true(remote_answer_is_throttle(503, pause, SLICE_EMPTY));
    assert_false(remote_answer_is_throttle(503, SLICE_EMPTY, slice_str("<Code>ServiceUnavailable</Code>")));
    assert_false(remote_answer_is_throttle(503, pause, slice_str("<Code>SlowDownRead</Code>")));
    assert_false(remote_answer_is_throttle(503, pause, slice_str("<Code>SlowDown</Code><Message>It is unreadable</Message>")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(markers_skip_and_repeat_nothing),
        cmocka_unit_test(every_field_is_needed),
        cmocka_unit_test(a_token_must_advance),
        cmocka_unit_test(pages_are_followed_until_they_cycle),
        cmocka_unit_test(a_listing_may_go_back_twice),
        cmocka_unit_test(a_damaged_object_is_no_throttling),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
