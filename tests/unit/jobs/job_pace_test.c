/*
 * Goal: a worker has few rows under way while the metadata are busy, and many while they are not.
 * Method: times of answers, made up.
 */
#include "features/jobs/job_pace.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

#define MS UINT64_C(1000000)

static unsigned window_after(struct job_pace *pace, unsigned answers, uint64_t took_ns)
{
    for (unsigned i = 0; i < answers; i++) {
        job_pace_note(pace, took_ns);
    }
    return pace->window;
}

static void it_yields_and_comes_back(void **state)
{
    (void)state;
    struct job_pace pace = JOB_PACE_INIT;
    assert_int_equal(window_after(&pace, 1000, 2 * MS), JOB_WINDOW_MAX);
    assert_int_equal(window_after(&pace, 250, 20 * MS), JOB_WINDOW_MIN);
    assert_int_equal(window_after(&pace, 1000, 2 * MS), JOB_WINDOW_MAX);
}

static void a_load_that_stays_becomes_the_measure(void **state)
{
    (void)state;
    struct job_pace pace = JOB_PACE_INIT;
    assert_in_range(window_after(&pace, 100, 2 * MS), JOB_WINDOW_MIN + 1, JOB_WINDOW_MAX - 1);
    assert_int_equal(window_after(&pace, 1000, 20 * MS), JOB_WINDOW_MIN);
    assert_int_equal(window_after(&pace, 10000, 20 * MS), JOB_WINDOW_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_yields_and_comes_back),
        cmocka_unit_test(a_load_that_stays_becomes_the_measure),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
