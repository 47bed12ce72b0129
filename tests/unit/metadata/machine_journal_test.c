/* The journal in the state machine. Each fixture_close() audits its counters against its rows. */
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#define DAY_MS UINT64_C(86400000)

static uint64_t begin(struct fixture *f)
{
    fixture_open(f);
    fixture_level(f, META_JOURNAL_LEVEL);
    return fixture_bucket(f, "bucket", META_VERSIONING_UNSET);
}

static struct meta_result reader(struct fixture *f, uint64_t bucket, const char *name, enum meta_reader_action action, uint64_t cursor)
{
    return fixture_apply(f, &(struct meta_command){ .type = META_CMD_READER_PUT, .leader_ms = 1, .reader_put = {
        .bucket_id = bucket, .kind = name[0] == 'w' ? META_READER_WATCH : META_READER_FEED, .action = (uint8_t)action,
        .name = slice_str(name),
        .cursor = cursor } });
}

static struct meta_changes_reply changes(struct fixture *f, uint64_t bucket, const char *name)
{
    struct meta_changes_reply reply;
    const struct meta_query query = meta_changes_query(bucket, name[0] == 'w' ? META_READER_WATCH : META_READER_FEED, slice_str(name), 0,
                                                       0);
    assert_int_equal(meta_changes_reply_decode(fixture_query(f, &query), &f->arena, &reply), ERRC_OK);
    return reply;
}

static struct meta_journals_reply journals(struct fixture *f, struct meta_query query)
{
    struct meta_journals_reply reply;
    query.type = META_QRY_JOURNALS;
    assert_int_equal(meta_journals_reply_decode(fixture_query(f, &query), &f->arena, &reply), ERRC_OK);
    return reply;
}

static void put_at(struct fixture *f, uint64_t bucket, uint64_t time_ms)
{
    struct meta_command command = fixture_put_inline(f, bucket, slice_str("key"), slice_str("x"));
    command.origin.given = true;
    command.leader_ms = time_ms;
    assert_int_equal(fixture_apply(f, &command).outcome, META_OK);
}

static struct meta_result trim(struct fixture *f, uint64_t bucket, uint64_t keep_bytes, uint64_t now_ms)
{
    return fixture_apply(f, &(struct meta_command){ .type = META_CMD_JOURNAL_TRIM, .leader_ms = now_ms,
                                                    .journal_trim = { bucket, keep_bytes, DAY_MS, 1000 } });
}

static void what_is_refused_or_repeated_leaves_no_change(void **state)
{
    struct fixture f;
    uint64_t b = begin(&f);
    (void)state;
    (void)reader(&f, b, "r", META_READER_OPEN, 0);
    struct meta_command put = fixture_put_inline(&f, b, slice_str("key"), slice_str("12345"));
    put.request.number = 1;
    assert_int_equal(fixture_apply(&f, &put).seq, fixture_apply(&f, &put).seq);
    const struct meta_quota quota = { META_QUOTA_BUCKET, slice_str("bucket"), { 6, 6 }, { META_QUOTA_NONE, META_QUOTA_NONE }, { 0, 0 } };
    (void)fixture_apply(&f, &(struct meta_command){ .type = META_CMD_QUOTA_PUT, .quota_put.quota = quota });
    assert_int_equal(fixture_put(&f, b, "more", "12345").outcome, META_QUOTA);
    assert_int_equal(changes(&f, b, "r").count, 1);
    const struct meta_command mark = { .type = META_CMD_DOCUMENT_PUT,
                                       .document_put = { b, { .kind = META_DOC_JOURNAL }, true, SLICE_EMPTY } };
    assert_int_equal(fixture_apply(&f, &mark).outcome, META_INVALID);
    fixture_close(&f);
}

/* Against the list of all times. */
static void a_time_finds_the_first_change_from_then_on(void **state)
{
    struct fixture f;
    uint64_t b = begin(&f), times[200], seed = 22, time_ms = 10;
    (void)state;
    (void)reader(&f, b, "holds", META_READER_OPEN, 0);
    for (unsigned i = 0; i < 200; i++) {
        put_at(&f, b, times[i] = time_ms += fixture_random(&seed) % 3);
    }
    for (uint64_t since_ms = 1; since_ms < time_ms + 3; since_ms++) {
        uint32_t wanted = 0;
        for (unsigned i = 0; i < 200; i++) {
            wanted += times[i] >= since_ms;
        }
        assert_int_equal(reader(&f, b, "r", META_READER_SEEK_TIME, since_ms).outcome, META_OK);
        assert_int_equal(changes(&f, b, "r").count, wanted);
    }
    fixture_close(&f);
}

static void what_was_not_recorded_cannot_be_asked_for(void **state)
{
    struct fixture f;
    uint64_t b = begin(&f);
    (void)state;
    (void)reader(&f, b, "r", META_READER_OPEN, 0);
    for (unsigned i = 0; i < META_TRIM_MAX + 5; i++) {
        put_at(&f, b, 10);
    }
    (void)reader(&f, b, "r", META_READER_REMOVE, 0); /* five are left */
    assert_int_equal(fixture_bucket_get(&f, b).documents, 0);
    put_at(&f, b, 20);
    assert_int_equal(journals(&f, (struct meta_query){ 0 }).rows[0].journal.written, META_TRIM_MAX + 5);
    uint64_t last = journals(&f, (struct meta_query){ 0 }).rows[0].journal.last;
    assert_int_equal(reader(&f, b, "r", META_READER_SEEK, last).outcome, META_STALE);
    assert_int_equal(reader(&f, b, "r", META_READER_SEEK, 0).outcome, META_OK);
    assert_int_equal(changes(&f, b, "r").count, 0);
    assert_int_equal(changes(&f, b, "r").journal.bytes, 0);
    fixture_close(&f);
}

static void limits_take_the_oldest_and_a_jumping_clock_nothing(void **state)
{
    struct fixture f;
    struct enc clock = ENC_INIT;
    uint64_t b = begin(&f);
    (void)state;
    enc_u64(&clock, 2 * DAY_MS);
    (void)fixture_apply(&f, &(struct meta_command){ .type = META_CMD_SETTING_PUT, .setting_put = { slice_str(META_SETTING_RULE_CLOCK), enc_slice(&clock) } });
    enc_free(&clock);
    (void)reader(&f, b, "r", META_READER_OPEN, 0);
    (void)reader(&f, b, "watch", META_READER_OPEN, 0);
    put_at(&f, b, 10);
    for (unsigned i = 0; i < 10; i++) {
        put_at(&f, b, 2 * DAY_MS);
    }
    assert_int_equal(trim(&f, b, UINT64_MAX, 400 * DAY_MS).value, 1);
    assert_int_equal(changes(&f, b, "watch").outcome, META_NO_KEY);
    fixture_reopen(&f);
    struct meta_changes_reply page = changes(&f, b, "r");
    assert_true(page.has_gap && page.count == 10 && meta_reader_lost(&page.journal, &page.reader) == 1);
    assert_int_equal(trim(&f, b, page.journal.bytes - 1, 2 * DAY_MS).value, 1);
    (void)reader(&f, b, "r", META_READER_ACK, page.changes[0].sequence); /* it had that page before */
    assert_false(changes(&f, b, "r").has_gap);
    assert_int_equal(changes(&f, b, "r").count, 9);
    fixture_close(&f);
}

static void a_rebuild_is_told_behind_all_that_was_lost(void **state)
{
    struct fixture f;
    struct error e = ERROR_INIT;
    uint64_t b = begin(&f);
    (void)state;
    uint64_t cursor = reader(&f, b, "r", META_READER_OPEN, 0).value;
    assert_int_equal(machine_rebuilt(f.machine, ++f.index, 9, &e), ERRC_OK);
    put_at(&f, b, 10);
    assert_int_equal(reader(&f, b, "r", META_READER_ACK, cursor + 1000000).outcome, META_OK); /* of the lost history */
    struct meta_changes_reply page = changes(&f, b, "r");
    assert_true(page.count == 2 && page.changes[0].what == META_CHANGE_REBUILT && page.changes[1].what == META_CHANGE_PUT);
    assert_int_equal(page.changes[0].time_ms, 9);
    fixture_close(&f);
}

static void pages_have_whole_journals_and_the_stamp_tells_of_changes(void **state)
{
    struct fixture f;
    uint64_t b = begin(&f), plain = fixture_bucket(&f, "plain", META_VERSIONING_UNSET),
        other = fixture_bucket(&f, "other", META_VERSIONING_UNSET);
    (void)state;
    for (unsigned i = 0; i <= META_READERS_MAX; i++) {
        const char name[] = { 'r', (char)('a' + i / 26), (char)('a' + i % 26), '\0' };
        assert_int_equal(reader(&f, b, name, META_READER_OPEN, 0).outcome, i < META_READERS_MAX ? META_OK : META_TOO_LARGE);
    }
    (void)reader(&f, other, "r", META_READER_OPEN, 0);
    struct meta_journals_reply page = journals(&f, (struct meta_query){ .limit = 2 });
    assert_true(page.truncated && page.count == META_READERS_MAX);
    assert_int_equal(journals(&f, (struct meta_query){ .bucket_id = b }).rows[0].journal.bucket_id, other);
    put_at(&f, plain, 10);
    assert_true(journals(&f, (struct meta_query){ .from = page.stamp }).unchanged);
    put_at(&f, other, 10);
    assert_false(journals(&f, (struct meta_query){ .from = page.stamp }).unchanged);
    (void)fixture_apply(&f, &(struct meta_command){ .type = META_CMD_BUCKET_DELETE, .bucket_delete.name = slice_str("bucket") });
    assert_int_equal(journals(&f, (struct meta_query){ 0 }).count, 1);
    fixture_close(&f);
}

static void reads_do_not_push_out_changes(void **state)
{
    struct fixture f;
    const uint64_t b = begin(&f);
    struct meta_change reads[META_READS_MAX];
    char key[1000];
    (void)state;
    fixture_level(&f, 11);
    (void)reader(&f, b, "r", META_READER_OPEN, 0);
    put_at(&f, b, 1);
    memset(key, 'k', sizeof(key));
    for (size_t i = 0; i < META_READS_MAX; i++) {
        reads[i] = (struct meta_change){ .what = META_CHANGE_GET, .key = slice_of(key, sizeof(key)) };
    }
    for (size_t bytes = 0; bytes < 66u << 20; bytes += META_READS_MAX * sizeof(key)) {
        const struct meta_command command = { .type = META_CMD_JOURNAL_READS, .journal_reads = { b, META_READS_MAX, reads } };
        assert_int_equal(fixture_apply(&f, &command).outcome, META_OK);
    }
    (void)trim(&f, b, 65u << 20, 2);
    const struct meta_changes_reply kept = changes(&f, b, "r");
    assert_true(kept.count > 1 && slice_equal_str(kept.changes[0].key, "key"));
    fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_refused_or_repeated_leaves_no_change),
        cmocka_unit_test(a_time_finds_the_first_change_from_then_on),
        cmocka_unit_test(what_was_not_recorded_cannot_be_asked_for),
        cmocka_unit_test(limits_take_the_oldest_and_a_jumping_clock_nothing),
        cmocka_unit_test(a_rebuild_is_told_behind_all_that_was_lost),
        cmocka_unit_test(reads_do_not_push_out_changes),
        cmocka_unit_test(pages_have_whole_journals_and_the_stamp_tells_of_changes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
