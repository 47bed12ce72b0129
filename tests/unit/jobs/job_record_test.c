/*
 * Goal: the rows of jobs have the bytes of docs/formats/jobs.md, and no others are taken for them.
 * Method: bytes written by hand from that page; every beginning of them, and random changes; pages that end in the middle of a job.
 */
#include "features/jobs/job_record.h"

#include "features/jobs/job_run.h"
#include "features/jobs/job_schedule.h"
#include "features/jobs/reencrypt_job.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

static const uint8_t range_bytes[] = {
    1, 2, 'g', '1', 7,              /* version; lease */
    2,                              /* at_uploads */
    1, 'a', 1, 'z', 1, 'k', 9,      /* first, last, key, seq */
    1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0,
    4, 0, 5, 6,                     /* memo, files */
    10, 20, 11, 3, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0,
    1, 's', 1, 8,                   /* samples, tally */
};
static const uint8_t head_bytes[] = {
    1, 0, 0, 3, 2, 6,               /* version; lease; copy, paused; dry_run and versions */
    5, 1, 's', 1, 'p', 6, 1, 't', 0, 0, 0, 0,
    1, 'x', 1, 2, 3, 4, 9, 5, 6, 7, /* text, number ... rate */
    8, 0, 0, 0, 0, 0, 0, 0, 9, 10, 1, 'w',
    0, 0, 11, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0,
};

static void bytes_are_as_documented(void **state)
{
    (void)state;
    const struct job_range range = {
        .lease = { slice_str("g1"), 7 }, .at_uploads = true, .first = slice_str("a"), .last = slice_str("z"), .key = slice_str("k"),
        .seq = 9, .upload_id = { 1 }, .memo = { 4, 0, 5 }, .files = 6, .counts = { 10, 20, { [ROW_DONE] = 3, [ROW_LOCKED] = 1 } },
        .samples = slice_str("s"), .tally = slice_str("\x08"),
    };
    const struct job_head head = {
        .kind = JOB_COPY, .state = JOB_PAUSED, .dry_run = true, .versions = true, .source = { 5, slice_str("s"), slice_str("p") },
        .target = { 6, slice_str("t"), SLICE_EMPTY }, .text = slice_str("x"), .number = 1, .rules_ms = 2, .day_ms = 3, .below_seq = 4,
        .target_below_seq = 9, .total = 5, .pieces = 6, .rate = 7, .secret = 8, .created_ms = 9, .ended_ms = 10, .why = slice_str("w"),
    };
    struct enc out = ENC_INIT;
    job_range_encode(&out, &range);
    assert_true(slice_equal(enc_slice(&out), slice_of(range_bytes, sizeof(range_bytes))));
    enc_reset(&out);
    job_head_encode(&out, &head);
    assert_true(slice_equal(enc_slice(&out), slice_of(head_bytes, sizeof(head_bytes))));
    enc_free(&out);
}

/* Counts grow only by what has come to pass: the bytes above stay those that programs before level 10 read. */
static void what_level_10_adds_comes_back(void **state)
{
    (void)state;
    struct job_range range = { .counts.results[ROW_PLAIN] = 7 };
    struct enc out = ENC_INIT;
    job_range_encode(&out, &range);
    assert_int_equal(job_range_decode(enc_slice(&out), &range), ERRC_OK);
    assert_int_equal(range.counts.results[ROW_PLAIN], 7);
    enc_reset(&out);

    struct reencrypt_order order = { .mode = SSE_KMS, .seals = true, .key_id = slice_str("k") };
    reencrypt_order_encode(&out, &order);
    assert_true(slice_equal_str(enc_slice(&out), "\x02\x02\x01k"));
    assert_true(reencrypt_order_decode(enc_slice(&out), &order) && order.seals && !order.bucket_key && order.mode == SSE_KMS);
    static const char *const wrong[] = { "", "\x02\x02\x01", "\x02\x02\x01kk", "\x04\x02\x01k", "\x02\x08\x01k" };
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        assert_false(reencrypt_order_decode(slice_str(wrong[i]), &order));
    }
    enc_free(&out);

    struct job_order inventory;
    assert_true(job_order_decode(slice_str("\x01\x01\x03\x01n"), &inventory) && inventory.mode == SSE_NONE);
    assert_true(job_order_decode(slice_str("\x01\x01\x03\x01n\x02\x01k"), &inventory) && slice_equal_str(inventory.key_id, "k"));
    assert_false(job_order_decode(slice_str("\x01\x01\x03\x01n\x04\x01k"), &inventory));
}

static void a_lease_is_replaced_alone(void **state)
{
    (void)state;
    struct enc out = ENC_INIT;
    job_lease_replace(&out, slice_of(range_bytes, sizeof(range_bytes)), &(const struct job_lease){ SLICE_EMPTY, 8 });
    assert_memory_equal(out.data, "\x01\x00\x08", 3);
    assert_true(slice_equal(slice_skip(enc_slice(&out), 3), slice_of(range_bytes + 5, sizeof(range_bytes) - 5)));
    enc_free(&out);
}

static void damage_is_refused_or_harmless(void **state)
{
    (void)state;
    struct job_head head;
    struct job_range range;
    uint64_t random = 1;
    for (size_t len = 0; len < sizeof(head_bytes); len++) {
        assert_int_equal(job_head_decode(slice_of(head_bytes, len), &head), ERRC_CORRUPT);
    }
    for (size_t len = 0; len < sizeof(range_bytes); len++) {
        assert_int_equal(job_range_decode(slice_of(range_bytes, len), &range), ERRC_CORRUPT);
    }
    assert_int_equal(job_head_decode(slice_str("\x02"), &head), ERRC_FORMAT);
    for (unsigned round = 0; round < 100000; round++) {
        uint8_t bytes[sizeof(head_bytes)];
        memcpy(bytes, head_bytes, sizeof(bytes));
        bytes[fixture_random(&random) % sizeof(bytes)] = (uint8_t)fixture_random(&random);
        if (job_head_decode(slice_of(bytes, sizeof(bytes)), &head) == ERRC_OK) {
            assert_in_range(head.kind, JOB_LIFECYCLE, JOB_KIND_END - 1);
            assert_in_range(head.state, JOB_PREPARING, JOB_CANCELED);
        }
    }
}

static void a_job_is_shown_whole_or_not(void **state)
{
    (void)state;
    const struct slice head = slice_of(head_bytes, sizeof(head_bytes)), range = slice_of(range_bytes, sizeof(range_bytes));
    struct meta_job rows[] = {
        { META_JOB_RANGE, 0x100, 1, head }, { META_JOB_RANGE, 0x101, 1, range }, { META_JOB_RANGE, 0x102, 1, range },
        { META_JOB_RANGE, 0x200, 1, head }, { META_JOB_RANGE, 0x202, 1, range },
        { META_JOB_RANGE, 0x300, 1, head },
    };
    const struct meta_jobs_reply page = { .count = 6, .jobs = rows, .truncated = true };
    static struct job_rows job;
    struct job_counts counts;
    struct enc samples = ENC_INIT;
    uint32_t at = 0;
    assert_true(job_rows_next(&page, &at, &job));
    assert_true(job.number == 1 && job.range_count == 2 && job.status == ERRC_OK);
    job_rows_sum(&job, &counts, &samples);
    assert_true(counts.seen == 20 && counts.results[ROW_LOCKED] == 2 && slice_equal_str(enc_slice(&samples), "ss"));
    assert_true(job_rows_next(&page, &at, &job));
    assert_int_equal(job.status, ERRC_CORRUPT); /* a range is missing */
    assert_false(job_rows_next(&page, &at, &job));
    enc_free(&samples);
}

static void lists_come_back(void **state)
{
    (void)state;
    static const uint8_t bytes[] = { 0, 1, 'a', 1, 1, 'b', 2, 1, 'c', 5, 6, 0, 0, 0, 0, 0, 0, 0, 3, 1, 'd' };
    struct dec piece = dec_of(slice_of(bytes, sizeof(bytes)));
    struct enc again = ENC_INIT;
    struct job_entry entry, last = { .has_version = false };
    while (job_entry_next(&piece, &entry)) {
        job_entry_append(&again, &entry);
        last = entry;
    }
    assert_true(piece.failed && last.has_version && last.version.seq == 5 && last.version.nonce == 6);
    assert_true(slice_equal(enc_slice(&again), slice_of(bytes, sizeof(bytes) - 3)));
    enc_free(&again);
}

static void a_wait_is_stored_from_level_11_on(void **state)
{
    static struct job_shop shop;
    static struct run run = { .job.shop = &shop };
    (void)state;
    for (shop.level = 10; shop.level <= 11; shop.level++) {
        job_waits(&run.job, "for room");
        assert_int_equal(run.range.has_outlook, shop.level == 11);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bytes_are_as_documented),           cmocka_unit_test(what_level_10_adds_comes_back),
        cmocka_unit_test(a_lease_is_replaced_alone),         cmocka_unit_test(damage_is_refused_or_harmless),
        cmocka_unit_test(a_job_is_shown_whole_or_not),       cmocka_unit_test(lists_come_back),
        cmocka_unit_test(a_wait_is_stored_from_level_11_on),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
