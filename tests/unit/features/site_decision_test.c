/*
 * Properties of the decisions about a site's role and about a restored pair, over seeded histories.
 *
 * The model knows which changes each site really has. The decision sees only what the sites record.
 */
#include "features/replication/site/site_decision.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define SEED_COUNT 20000
#define STEP_COUNT 40 /* each makes at most one change, which is a bit of a uint64_t */

#define CHECK(seed, condition) ((condition) ? (void)0 : check_fail(seed, #condition))

struct primary {
    struct primary_progress progress;
    uint64_t changes, sent;
};

struct standby {
    struct standby_progress progress;
    uint64_t changes;
};

struct pair {
    struct primary primary;
    struct standby standby;
};

static void check_fail(uint64_t seed, const char *condition)
{
    fail_msg("seed %llu: %s", (unsigned long long)seed, condition);
}

static unsigned draw(uint64_t *random, unsigned count)
{
    *random = *random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (unsigned)(*random >> 33) % count;
}

/* The change made at time t is bit t. */
static uint64_t changes_before(uint64_t time)
{
    return (UINT64_C(1) << time) - 1;
}

static void change_send(struct pair *pair, uint64_t change)
{
    if ((pair->primary.changes & ~pair->primary.sent & change) != 0) {
        pair->primary.sent |= change;
        pair->standby.changes |= change;
        pair->standby.progress.unchanged_since = 0;
    }
}

static void report_tell(struct pair *pair, uint64_t time)
{
    struct standby_progress *standby = &pair->standby.progress;
    if (pair->primary.sent == pair->primary.changes) {
        standby->cursor_ms = time;
    }
    standby->beat++;
    if (standby->unchanged_since == 0) {
        standby->unchanged_since = standby->beat;
    }
    pair->primary.progress.beat = standby->beat;
    pair->primary.progress.told_ms = time;
}

static void history_draw(uint64_t *random, struct pair history[STEP_COUNT])
{
    const unsigned write_percent = draw(random, 40);
    struct pair pair = { .primary.changes = 0 };
    report_tell(&pair, 1);
    history[0] = history[1] = pair;
    for (unsigned time = 2; time < STEP_COUNT; time++) {
        if (draw(random, 100) < write_percent) {
            pair.primary.changes |= UINT64_C(1) << time;
        } else if (draw(random, 2) == 0) {
            report_tell(&pair, time);
        } else {
            for (unsigned i = 0; i < time; i++) { /* in no particular order across keys */
                change_send(&pair, (uint64_t)(draw(random, 4) > 0) << i);
            }
        }
        history[time] = pair;
    }
}

static void a_restored_pair_loses_nothing_by_the_advice(void **state)
{
    (void)state;
    unsigned seen[SITE_STOP_END] = { 0 };
    for (uint64_t seed = 1; seed <= SEED_COUNT; seed++) {
        uint64_t random = seed;
        struct pair history[STEP_COUNT];
        history_draw(&random, history);
        struct primary primary = history[STEP_COUNT - 1 - draw(&random, 16)].primary;
        struct standby standby = history[STEP_COUNT - 1].standby;
        const uint64_t true_beat = primary.progress.beat;
        primary.progress.is_restored = draw(&random, 4) > 0;
        if (primary.progress.is_restored && draw(&random, 8) == 0) { /* a backup from below level 13 */
            primary.progress.beat = 0;
        }
        if (draw(&random, 8) == 0) { /* the standby was restored */
            standby = history[draw(&random, STEP_COUNT)].standby;
            standby.progress.beat = 0;
        }
        standby.progress.epoch = draw(&random, 16) == 0;

        const enum site_stop stop = site_stop_after_restore(&primary.progress, &standby.progress);
        const bool lacks_sent = (primary.sent & ~standby.changes) != 0, has_newer = (standby.changes & ~primary.changes) != 0;
        const bool is_comparable = primary.progress.is_restored && primary.progress.beat != 0 && standby.progress.epoch == 0;
        const bool has_stood_still = standby.progress.beat != 0 && standby.progress.unchanged_since == 1;
        const uint64_t reported_changes = primary.changes & changes_before(primary.progress.told_ms);
        const bool is_far_ahead =
            has_newer && standby.progress.beat > true_beat + 1 && standby.progress.cursor_ms > primary.progress.told_ms;
        seen[stop]++;
        CHECK(seed, stop != SITE_STOP_NONE || (is_comparable && !lacks_sent && !has_newer));
        CHECK(seed, !is_comparable || !has_stood_still || stop == SITE_STOP_NONE);
        CHECK(seed, stop != SITE_STOP_STANDBY_NEWER || (reported_changes & ~standby.changes) == 0);
        CHECK(seed, !is_far_ahead || stop == SITE_STOP_STANDBY_NEWER);
        CHECK(seed, stop != SITE_STOP_PRIMARY_NEWER || !has_newer || standby.progress.beat <= true_beat + 1);
        CHECK(seed, stop != SITE_STOP_STANDBY_RESTORED || standby.progress.beat == 0);
    }
    assert_true(seen[SITE_STOP_NONE] > 0 && seen[SITE_STOP_STANDBY_RESTORED] > 0);
    assert_true(seen[SITE_STOP_PRIMARY_NEWER] > 0 && seen[SITE_STOP_STANDBY_NEWER] > 0);
}

/* A primary goes through rounds and switches, while its standby may be promoted and may not answer. */
static void a_site_that_knows_of_its_successor_serves_no_clients(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEED_COUNT; seed++) {
        uint64_t random = seed;
        struct site_state site = { .role = META_SITE_FIRST, .fences = draw(&random, 2) == 0 };
        struct site_report report = { .is_replaced = false };
        const unsigned promotion_time = draw(&random, 2 * STEP_COUNT);
        for (unsigned time = 0; time < STEP_COUNT && site_is_sending(&site); time++) {
            if (site.role == META_SITE_FIRST && !report.is_replaced && draw(&random, 8) == 0) {
                site.role = META_SITE_SWITCHING;
                site.step = SITE_STEP_DRAINING;
                site.deadline_ms = time + draw(&random, 4);
            }
            const struct site_state before = site;
            const bool answers = draw(&random, 3) > 0, is_replaced = answers && time >= promotion_time;
            const bool is_drained = answers && !is_replaced && draw(&random, 4) == 0;
            site = site_state_after_round(&before, is_drained, is_replaced, time);
            report.is_replaced |= is_replaced;
            CHECK(seed, !(report.is_replaced && site.fences && site_is_writable(&site)));
            CHECK(seed, site_serves_clients(&site, &report) == (site.role == META_SITE_FIRST && !report.is_replaced));
            CHECK(seed, site.role != META_SITE_REPLACED || is_replaced);
            CHECK(seed, (site.role == META_SITE_STAND_BY) == (before.step == SITE_STEP_DRAINING && is_drained));
            CHECK(seed, site.epoch == (site.role == META_SITE_STAND_BY));
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_restored_pair_loses_nothing_by_the_advice),
        cmocka_unit_test(a_site_that_knows_of_its_successor_serves_no_clients),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
