/* The role, the beat and the cursor of a site. */
#include "features/replication/bucket/site_state.h"
#include "features/replication/site/site_cursor.h"
#include "features/replication/site/site_decision.h"
#include "features/replication/site/site_link.h"
#include "features/replication/site/site_takeover.h"
#include "tests/lib/feature_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void a_promoted_site_refuses_the_mirror(void **state)
{
    struct feature_world *world = *state;
    struct site_report report = { .cursor_ms = 5 };
    assert_int_equal(site_state_put(&world->process, &(struct site_state){ .role = META_SITE_STAND_BY }, true, NULL), ERRC_OK);
    assert_int_equal(site_report_put(&world->process, &report, true, NULL), ERRC_OK);
    world->failure = ERRC_DENIED;
    assert_int_equal(site_status_of(site_report_put(&world->process, &report, true, NULL)), 503);
    world->failure = ERRC_OK;
    assert_int_equal(site_state_put(&world->process, &(struct site_state){ .role = META_SITE_PROMOTED }, false, NULL), ERRC_OK);
    report.cursor_ms = 6;
    assert_int_equal(site_status_of(site_report_put(&world->process, &report, true, NULL)), SITE_REPLACED);
    assert_int_equal(site_report_get(&world->process, &report, NULL), ERRC_OK);
    assert_int_equal(report.cursor_ms, 5);
}

static void a_former_leader_cannot_set_the_beat_back(void **state)
{
    struct feature_world *world = *state;
    struct site_beat beat;
    assert_int_equal(site_beat_get(&world->process, &beat, NULL), ERRC_OK);
    assert_int_equal(site_beat_put(&world->process, &beat, 9, NULL), ERRC_OK);
    assert_int_equal(site_beat_put(&world->process, &beat, 1, NULL), ERRC_UNAVAILABLE);
    assert_int_equal(site_beat_get(&world->process, &beat, NULL), ERRC_OK);
    assert_int_equal(beat.count, 9);
}

/* There is no remote, so anything but an early refusal would crash. */
static void a_restored_site_sends_no_objects(void **state)
{
    struct feature_world *world = *state;
    struct error e = ERROR_INIT;
    assert_int_equal(site_state_put(&world->process, &(struct site_state){ .role = META_SITE_FIRST }, true, NULL), ERRC_OK);
    assert_int_equal(site_report_put(&world->process, &(struct site_report){ .told_ms = 1 }, false, NULL), ERRC_OK);
    assert_false(site_mirror_check(&world->process, NULL, &e));
    assert_string_equal(e.text, "this site was restored: see 'cairn site status'");
}

static bool would_fence(struct feature_world *world, struct meta_command command)
{
    struct enc bytes = ENC_INIT;
    meta_command_encode(&bytes, &command);
    const bool is_fenced = machine_site_would_fence(world->machine.machine, enc_slice(&bytes));
    enc_free(&bytes);
    return is_fenced;
}

/* The state machine reads the role and the fence from a setting that site_state.c writes. */
static void only_writes_of_a_fenced_primary_wait_for_the_standby(void **state)
{
    struct feature_world *world = *state;
    const struct meta_command write = { .type = META_CMD_BUCKET_DELETE, .bucket_delete.name = slice_str("bucket") };
    const struct meta_command upkeep = { .type = META_CMD_SETTING_PUT, .setting_put.name = slice_str(SITE_REPORT_SETTING) };
    for (unsigned bits = 0; bits < 4 * META_SITE_ROLE_END; bits++) {
        const struct site_state site = {
            .role = (uint8_t)(bits / 4), .since_ms = 1000, .remote = "far", .fences = (bits & 1) != 0, .epoch = bits & 2
        };
        assert_int_equal(site_state_put(&world->process, &site, false, NULL), ERRC_OK);
        assert_int_equal(would_fence(world, write), site.role == META_SITE_FIRST && site.fences);
        assert_false(would_fence(world, upkeep));
    }
}

static void the_cursor_passes_only_what_has_arrived(void **state)
{
    (void)state;
    struct site_item bucket = { .id = 1 };
    struct site_mirror mirror = { .bucket_id = 1, .last = 10 };
    const struct site_items buckets = { &bucket, 1 };
    const struct site_mirrors mirrors = { .all = &mirror, .count = 1 };
    struct site_mark mark = { 0 };
    assert_int_equal(site_mark_follow(&mark, 100, &buckets, &mirrors), 0);
    mirror = (struct site_mirror){ .bucket_id = 1, .cursor = 10, .last = 20, .is_catching_up = true };
    assert_int_equal(site_mark_follow(&mark, 200, &buckets, &mirrors), 0);
    mirror.is_catching_up = false;
    assert_int_equal(site_mark_follow(&mark, 300, &buckets, &mirrors), 100);
    mirror = (struct site_mirror){ .bucket_id = 1, .cursor = 20, .last = 30, .passed_over = 1 };
    assert_int_equal(site_mark_follow(&mark, 400, &buckets, &mirrors), 0);
    mirror.cursor = 30;
    assert_int_equal(site_mark_follow(&mark, 500, &buckets, &mirrors), 500);
    site_mark_end(&mark);
}

/* Every combination of a round's results, and of what the other site may be by then. */
static void a_switch_gives_way_only_when_drained(void **state)
{
    (void)state;
    for (unsigned bits = 0; bits < 16; bits++) {
        const bool is_drained = (bits & 1) != 0, is_replaced = (bits & 2) != 0, is_late = (bits & 4) != 0;
        const struct site_state before = {
            .role = META_SITE_SWITCHING, .step = SITE_STEP_DRAINING, .deadline_ms = 10, .fences = (bits & 8) != 0
        };
        const struct site_state after = site_state_after_round(&before, is_drained, is_replaced, is_late ? 11 : 9);
        assert_int_equal(after.role == META_SITE_STAND_BY, is_drained && !is_replaced);
        assert_int_equal(after.epoch, after.role == META_SITE_STAND_BY);
        assert_int_equal(site_is_writable(&after), is_late && !is_drained && !is_replaced);
    }
    for (unsigned bits = 0; bits < 16 * META_SITE_ROLE_END; bits++) {
        const struct site_state receiver = { .role = (uint8_t)(bits / 16), .epoch = bits % 4 };
        const struct site_beat beat = { .count = bits / 4 % 4 };
        const unsigned status =
            site_primary_check(&receiver, &beat, &(struct site_message){ .epoch = 1, .beat = 1 }, &(struct error)ERROR_INIT);
        assert_int_equal(status == 200, receiver.role == META_SITE_STAND_BY && receiver.epoch == 1 && (beat.count == 1 || beat.count == 2));
        assert_false(status == SITE_REPLACED && receiver.role == META_SITE_FIRST && receiver.epoch == 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_promoted_site_refuses_the_mirror, feature_world_open, feature_world_close),
        cmocka_unit_test_setup_teardown(a_former_leader_cannot_set_the_beat_back, feature_world_open, feature_world_close),
        cmocka_unit_test_setup_teardown(a_restored_site_sends_no_objects, feature_world_open, feature_world_close),
        cmocka_unit_test_setup_teardown(only_writes_of_a_fenced_primary_wait_for_the_standby, feature_world_open, feature_world_close),
        cmocka_unit_test(the_cursor_passes_only_what_has_arrived),
        cmocka_unit_test(a_switch_gives_way_only_when_drained),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
