/* When a job that comes again and again is due; times are those of a calendar. */
#include "features/jobs/job_schedule.h"

#include "gateway/s3/s3_time.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

#define DAY_MS UINT64_C(86400000)
#define MINUTE_MS UINT64_C(60000)

static uint64_t at(const char *text)
{
    uint64_t ms = 0;
    assert_true(s3_time_parse_iso(slice_str(text), &ms));
    return ms;
}

/* 4 January 2026 is a Sunday. */
static void periods_end_in_utc(void **state)
{
    (void)state;
    static const struct {
        enum schedule_period period;
        const char *now, *next;
    } rows[] = {
        { SCHEDULE_HOURLY, "2026-01-03T23:00:00Z", "2026-01-04T00:00:00Z" },
        { SCHEDULE_DAILY, "2026-01-03T00:00:00Z", "2026-01-04T00:00:00Z" },
        { SCHEDULE_DAILY, "2026-01-03T23:59:59Z", "2026-01-04T00:00:00Z" },
        { SCHEDULE_WEEKLY, "2026-01-03T23:59:59Z", "2026-01-04T00:00:00Z" },
        { SCHEDULE_WEEKLY, "2026-01-04T00:00:00Z", "2026-01-11T00:00:00Z" },
        { SCHEDULE_WEEKLY, "2026-01-07T12:00:00Z", "2026-01-11T00:00:00Z" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_int_equal(job_schedule_next_ms(rows[i].period, at(rows[i].now), DAY_MS), at(rows[i].next));
    }
}

static uint64_t due_after(enum job_kind_number kind, enum job_state how, uint64_t took_ms, const char *planned)
{
    const struct job_head head = { .kind = (uint8_t)kind, .state = (uint8_t)how, .rules_ms = at("2026-01-05T10:00:00Z"), .day_ms = DAY_MS,
                                   .created_ms = 1000, .ended_ms = 1000 + took_ms };
    struct job_schedule schedule = { .state = SCHEDULE_RUNNING, .due_ms = at(planned) };
    assert_false(job_schedule_is_due(&schedule, schedule.due_ms, DAY_MS));
    job_schedule_end(&schedule, &head);
    assert_false(job_schedule_is_due(&schedule, schedule.due_ms - 1, DAY_MS));
    assert_true(job_schedule_is_due(&schedule, schedule.due_ms, DAY_MS));
    assert_true(job_schedule_is_due(&schedule, schedule.due_ms - 365 * DAY_MS, DAY_MS)); /* the day was confirmed by mistake */
    return schedule.due_ms;
}

static void a_failure_comes_sooner_and_a_long_walk_later(void **state)
{
    (void)state;
    assert_int_equal(due_after(JOB_INVENTORY, JOB_DONE, DAY_MS, "2026-01-06T00:00:00Z"), at("2026-01-06T00:00:00Z"));
    assert_int_equal(due_after(JOB_INVENTORY, JOB_CANCELED, 1, "2026-01-11T00:00:00Z"), at("2026-01-11T00:00:00Z"));
    assert_int_equal(due_after(JOB_INVENTORY, JOB_FAILED, 1, "2026-01-11T00:00:00Z"), at("2026-01-06T00:00:00Z"));
    assert_int_equal(due_after(JOB_USAGE, JOB_DONE, 5 * MINUTE_MS, "2026-01-05T11:00:00Z"), at("2026-01-05T11:00:00Z"));
    assert_int_equal(due_after(JOB_USAGE, JOB_DONE, 30 * MINUTE_MS, "2026-01-05T11:00:00Z"), at("2026-01-05T15:00:00Z"));
    assert_int_equal(due_after(JOB_USAGE, JOB_DONE, DAY_MS, "2026-01-05T11:00:00Z"), at("2026-01-07T10:00:00Z"));
}

static void rows_are_as_documented(void **state)
{
    (void)state;
    struct job_schedule got;
    struct enc bytes = ENC_INIT;
    job_schedule_encode(&bytes, &(const struct job_schedule){ slice_str("id"), SCHEDULE_FAILED, 7, 300 });
    assert_true(slice_equal_str(enc_slice(&bytes), "\2id\1\4\7\xac\2"));
    for (size_t len = 0; len <= bytes.len; len++) {
        assert_int_equal(job_schedule_decode(slice_of(bytes.data, len), &got), len == 3 || len == bytes.len ? ERRC_OK : ERRC_CORRUPT);
    }
    assert_true(got.state == SCHEDULE_FAILED && got.job == 7 && got.due_ms == 300 && slice_equal_str(got.name, "id"));
    assert_int_equal(job_schedule_decode(slice_str("\2id\2"), &got), ERRC_FORMAT);
    enc_free(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(periods_end_in_utc),
        cmocka_unit_test(a_failure_comes_sooner_and_a_long_walk_later),
        cmocka_unit_test(rows_are_as_documented),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
