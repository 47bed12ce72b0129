/* Blocking metadata calls and the page iterator. */
#include "tests/lib/feature_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void buckets_make(struct feature_world *world)
{
    static const char *const names[] = { "aaa", "bbb", "ccc", "ddd", "eee" };
    for (size_t i = 0; i < 5; i++) {
        (void)fixture_bucket(&world->machine, names[i], META_VERSIONING_UNSET);
    }
}

static void pages_show_every_row_once(void **state)
{
    struct feature_world *world = *state;
    buckets_make(world);
    for (uint32_t limit = 1; limit <= 6; limit++) {
        META_PAGES(pages, .type = META_QRY_BUCKETS, .limit = limit);
        unsigned seen = 0;
        while (meta_pages_next(&world->process, &pages, NULL)) {
            for (uint32_t i = 0; i < pages.call.op.buckets.count; i++, seen++) {
                assert_int_equal(pages.call.op.buckets.buckets[i].name.data[0], 'a' + seen);
            }
        }
        assert_int_equal(pages.status, ERRC_OK);
        assert_int_equal(seen, 5);
    }
}

static void a_failed_page_is_not_the_end(void **state)
{
    struct feature_world *world = *state;
    buckets_make(world);
    META_PAGES(pages, .type = META_QRY_BUCKETS, .limit = 2);
    assert_true(meta_pages_next(&world->process, &pages, NULL));
    world->failure = ERRC_TIMEOUT;
    assert_false(meta_pages_next(&world->process, &pages, NULL));
    world->failure = ERRC_OK;
    assert_false(meta_pages_next(&world->process, &pages, NULL));
    assert_int_equal(pages.status, ERRC_TIMEOUT);
}

static void the_empty_last_page_is_delivered(void **state)
{
    struct feature_world *world = *state;
    META_PAGES(pages, .type = META_QRY_EXTENT_ROWS, .limit = 2);
    assert_true(meta_pages_next(&world->process, &pages, NULL));
    assert_int_equal(pages.call.op.repair.count, 0);
    assert_false(meta_pages_next(&world->process, &pages, NULL));
}

static void a_failure_leaves_no_earlier_value(void **state)
{
    struct feature_world *world = *state;
    META_CALL(call);
    assert_int_equal(meta_setting_write(&world->process, "colour", slice_str("red"), NULL), ERRC_OK);
    assert_int_equal(meta_call_setting(&world->process, &call, "colour", NULL), ERRC_OK);
    assert_true(slice_equal_str(call.op.setting.value, "red"));
    world->failure = ERRC_UNAVAILABLE;
    assert_int_equal(meta_call_setting(&world->process, &call, "colour", NULL), ERRC_UNAVAILABLE);
    assert_int_equal(call.op.setting.value.len, 0);
}

static void an_internal_error_of_the_metadata_is_a_503(void **state)
{
    struct feature_world *world = *state;
    world->failure = ERRC_INTERNAL;
    assert_int_equal(http_status_of(service_level_check(&world->process, "quotas", META_QUOTA_LEVEL, NULL)), 503);
    assert_int_equal(http_status_of(meta_setting_write(&world->process, "colour", slice_str("red"), NULL)), 503);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(pages_show_every_row_once, feature_world_open, feature_world_close),
        cmocka_unit_test_setup_teardown(a_failed_page_is_not_the_end, feature_world_open, feature_world_close),
        cmocka_unit_test_setup_teardown(the_empty_last_page_is_delivered, feature_world_open, feature_world_close),
        cmocka_unit_test_setup_teardown(a_failure_leaves_no_earlier_value, feature_world_open, feature_world_close),
        cmocka_unit_test_setup_teardown(an_internal_error_of_the_metadata_is_a_503, feature_world_open, feature_world_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
