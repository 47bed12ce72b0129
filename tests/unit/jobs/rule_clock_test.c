/* The rules' clock: the wall clock where that can be true, and measured time where it cannot. */
#include "features/jobs/lifecycle/rule_clock.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#define MINUTE UINT64_C(60000)
#define DAY RULE_CLOCK_JUMP_MS
#define START (100 * DAY)
#define NS(ms) ((ms) * UINT64_C(1000000))

static struct slice setting_of(const struct rule_clock *clock, uint8_t bytes[RULE_CLOCK_BYTES])
{
    rule_clock_encode(clock, bytes);
    return slice_of(bytes, RULE_CLOCK_BYTES);
}

static void it_follows_the_wall_clock(void **state)
{
    (void)state;
    struct rule_clock clock = { 0 };
    uint8_t bytes[RULE_CLOCK_BYTES];
    assert_int_equal(rule_clock_tell(&clock, SLICE_EMPTY, START, 5), START);
    assert_true(rule_clock_must_save(&clock));
    struct slice saved = setting_of(&clock, bytes);
    rule_clock_saved(&clock);
    assert_false(rule_clock_must_save(&clock));
    assert_int_equal(rule_clock_tell(&clock, saved, START + MINUTE, NS(MINUTE)), START + MINUTE);
    assert_int_equal(rule_clock_tell(&clock, saved, START + DAY, NS(2 * MINUTE)), START + DAY); /* asleep for nearly a day */
    assert_true(rule_clock_must_save(&clock));
    assert_int_equal(rule_clock_tell(&clock, saved, START - 1000 * MINUTE, NS(3 * MINUTE)), START - 1000 * MINUTE); /* never ahead of it */
    assert_int_equal(rule_clock_tell(&clock, saved, START + DAY + 2 * MINUTE, NS(4 * MINUTE)), START + DAY + 2 * MINUTE); /* right again */
    assert_false(clock.waits);
}

static void an_idle_store_may_rest_until_the_next_day(void **state)
{
    (void)state;
    const uint64_t morning = START / DAY * DAY + MINUTE;
    static const struct {
        uint64_t saved_lead, passed, jumped;
        bool may_rest;
    } cases[] = {
        { 0, DAY - 2 * MINUTE, 0, true },       { 0, DAY - MINUTE, 0, false },  { 0, MINUTE, 60 * MINUTE, false },
        { DAY / 2, DAY / 2 - MINUTE, 0, true }, { DAY / 2, DAY / 2, 0, false }, /* Object Lock would soon stop following the wall clock */
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        uint8_t bytes[RULE_CLOCK_BYTES];
        struct rule_clock clock = { 0 }, before = { .furthest_ms = morning, .lead_ms = cases[i].saved_lead };
        const struct slice saved = setting_of(&before, bytes);
        (void)rule_clock_tell(&clock, saved, morning, 5);
        (void)rule_clock_tell(&clock, saved, morning + cases[i].passed + cases[i].jumped, 5 + NS(cases[i].passed));
        assert_int_equal(rule_clock_may_rest(&clock, DAY), cases[i].may_rest);
    }
}

static void a_jump_waits_until_it_is_confirmed(void **state)
{
    (void)state;
    struct rule_clock clock = { 0 };
    uint8_t bytes[RULE_CLOCK_BYTES];
    uint64_t wrong = START + 365 * DAY;
    struct slice saved = setting_of(&(struct rule_clock){ .furthest_ms = START }, bytes);
    assert_int_equal(rule_clock_tell(&clock, saved, wrong, 5), START); /* after a restart */
    assert_true(clock.waits);
    assert_int_equal(rule_clock_tell(&clock, saved, wrong + MINUTE, 5 + NS(20 * MINUTE)), START + 20 * MINUTE);
    assert_true(rule_clock_must_save(&clock));
    saved = setting_of(&clock, bytes);
    rule_clock_saved(&clock);
    assert_int_equal(rule_clock_tell(&clock, saved, wrong, 5 + NS(30 * MINUTE)), START + 30 * MINUTE);
    /* The clock is set right: */
    struct rule_clock right = clock;
    assert_int_equal(rule_clock_tell(&right, saved, START + MINUTE, 5 + NS(31 * MINUTE)), START + MINUTE);
    assert_false(right.waits);
    /* or it was right, and somebody says so. */
    saved = setting_of(&(struct rule_clock){ .furthest_ms = wrong }, bytes);
    assert_int_equal(rule_clock_tell(&clock, saved, wrong + MINUTE, 5 + NS(31 * MINUTE)), wrong + MINUTE);
    assert_false(clock.waits);
}

/* Whatever the wall clock does, with restarts in between: no further than a day and three times what was measured. */
static void many_jumps_are_no_way_around(void **state)
{
    (void)state;
    uint64_t random = 7;
    for (unsigned round = 0; round < 200; round++) {
        struct rule_clock clock = { 0 };
        uint8_t bytes[RULE_CLOCK_BYTES];
        uint64_t wall_ms = START, passed_ms = 0, since_ns = 1;
        struct slice saved = setting_of(&(struct rule_clock){ .furthest_ms = START }, bytes);
        for (unsigned step = 0; step < 300; step++) {
            uint64_t measured_ms = fixture_random(&random) % (30 * MINUTE);
            passed_ms += measured_ms;
            since_ns += NS(measured_ms);
            wall_ms += measured_ms + (fixture_random(&random) % 4 == 0 ? fixture_random(&random) % (2 * DAY) : 0);
            uint64_t now_ms = rule_clock_tell(&clock, saved, wall_ms, since_ns);
            assert_true(now_ms <= wall_ms);
            assert_true(now_ms <= START + DAY + 3 * passed_ms);
            if (rule_clock_must_save(&clock)) {
                saved = setting_of(&clock, bytes);
                rule_clock_saved(&clock);
            }
            if (fixture_random(&random) % 20 == 0) {
                clock = (struct rule_clock){ 0 }; /* another process */
            }
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_follows_the_wall_clock),
        cmocka_unit_test(an_idle_store_may_rest_until_the_next_day),
        cmocka_unit_test(a_jump_waits_until_it_is_confirmed),
        cmocka_unit_test(many_jumps_are_no_way_around),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
