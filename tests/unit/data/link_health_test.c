#include "common/cluster/placement.h"
#include "gateway/data/link_health.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MS     UINT64_C(1000000)
#define SECOND (1000 * MS)

static uint64_t now = 1000 * SECOND;

/* With a link that works again. */
static unsigned seconds_until_good(struct link_health *health)
{
    for (unsigned seconds = 0; seconds < 1000; seconds++, now += SECOND) {
        link_health_answered(health, MS);
        if (link_health_tick(health, now)) {
            link_health_probed(health, 10 * MS, now);
        }
        if (health->condition == LINK_GOOD) {
            return seconds;
        }
    }
    return UINT32_MAX;
}

static void the_period_grows_and_is_forgotten(void **state)
{
    (void)state;
    static const unsigned periods[] = { 2, 8, 32, 45, 45 };
    struct link_health health = { .condition = LINK_GOOD };
    for (unsigned i = 0; i < sizeof(periods) / sizeof(periods[0]); i++) {
        link_health_fail(&health, LINK_STALLED, now);
        link_health_fail(&health, LINK_UNREACHABLE, now);
        assert_int_equal(seconds_until_good(&health), periods[i]);
    }
    now += 60 * SECOND;
    link_health_fail(&health, LINK_STALLED, now);
    assert_int_equal(seconds_until_good(&health), periods[0]);
}

static bool is_judged_slow(uint64_t round_trip, uint64_t bytes, uint64_t transit, uint64_t interval)
{
    struct link_health health = { .condition = LINK_GOOD };
    bool is_slow = false;
    link_health_answered(&health, round_trip);
    for (unsigned i = 0; i < 1000; i++, now += interval) {
        is_slow |= link_health_transfer(&health, bytes, transit, now);
    }
    return is_slow;
}

static void only_a_late_link_that_carries_little_is_slow(void **state)
{
    (void)state;
    assert_true(is_judged_slow(MS, 64 << 10, 300 * MS, 50 * MS));        /* 10 Mbit/s */
    assert_true(is_judged_slow(MS, 512 << 10, 6 * SECOND, 40 * MS));     /* 100 Mbit/s, behind a long queue */
    assert_false(is_judged_slow(MS, 512 << 10, 300 * MS, 5 * MS));       /* busy */
    assert_false(is_judged_slow(MS, 16 << 10, 2 * MS, SECOND));          /* idle */
    assert_false(is_judged_slow(60 * MS, 64 << 10, 180 * MS, 200 * MS)); /* far away */
}

static void only_a_probe_ends_a_failure_and_every_history_recovers(void **state)
{
    (void)state;
    static const enum link_condition faults[] = { LINK_SLOW, LINK_STALLED, LINK_UNREACHABLE };
    for (uint64_t seed = 0; seed < 500; seed++) {
        struct link_health health = { .condition = LINK_GOOD };
        uint64_t random = seed;
        for (unsigned step = 0; step < 40; step++) {
            random = placement_hash_next(random);
            now += (random >> 8) % (20 * SECOND);
            if (random % 2 == 0) {
                link_health_fail(&health, faults[(random >> 4) % 3], now);
            } else {
                link_health_probed(&health, (random >> 16) % SECOND, now);
            }
            const bool was_failing = health.condition >= LINK_STALLED;
            link_health_answered(&health, MS);
            (void)link_health_transfer(&health, 1000, MS, now);
            (void)link_health_tick(&health, now);
            assert_int_equal(health.condition >= LINK_STALLED, was_failing);
        }
        assert_in_range(seconds_until_good(&health), 0, 45);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_period_grows_and_is_forgotten),
        cmocka_unit_test(only_a_late_link_that_carries_little_is_slow),
        cmocka_unit_test(only_a_probe_ends_a_failure_and_every_history_recovers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
