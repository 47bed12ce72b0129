/* What a series comes to, for every span of random series, against a walk hour by hour. */
#include "features/jobs/inventory/usage_series.h"

#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

#define HOURS 24

static void span_check(const struct usage_step *steps, size_t count, const struct meta_amount *hourly, uint32_t first, uint32_t end)
{
    struct usage_span span = usage_span_of(steps, count, first, end);
    uint64_t sum = 0, peak = 0, objects = 0;
    for (uint32_t hour = first; hour < end; hour++) {
        sum += hourly[hour].bytes;
        objects += hourly[hour].objects;
        peak = hourly[hour].bytes > peak ? hourly[hour].bytes : peak;
    }
    assert_int_equal((uint64_t)span.byte_hours, sum);
    assert_int_equal(span.peak_bytes, peak);
    assert_int_equal(span.is_empty, sum + objects == 0);
    assert_memory_equal(&span.last, &hourly[end - 1], sizeof(span.last));
}

static void a_span_is_the_sum_of_its_hours(void **state)
{
    (void)state;
    uint64_t seed = 20;
    for (unsigned round = 0; round < 300; round++) {
        struct usage_step steps[HOURS];
        struct meta_amount hourly[HOURS], now = { 0, 0 };
        size_t count = 0;
        for (uint32_t hour = 0; hour < HOURS; hour++) {
            if (fixture_random(&seed) % (round % 20 + 1) == 0) {
                now = (struct meta_amount){ fixture_random(&seed) % 4 * 1000, fixture_random(&seed) % 2 };
                steps[HOURS - ++count] = (struct usage_step){ hour, now };
            }
            hourly[hour] = now;
        }
        for (uint32_t end = 1; end <= HOURS; end++) {
            for (uint32_t first = 0; first < end; first++) {
                span_check(steps + HOURS - count, count, hourly, first, end);
            }
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(a_span_is_the_sum_of_its_hours) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
