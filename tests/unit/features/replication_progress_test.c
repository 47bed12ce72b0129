/* When replication scans a bucket because the journal is not enough. */
#include "features/replication/bucket/progress.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void a_gap_during_a_scan_causes_another(void **state)
{
    (void)state;
    struct progress progress = { .walk = WALK_ALL, .key_len = 3 };
    progress_plan(&progress, &(struct meta_changes_reply){ .has_gap = true }, 1);
    assert_int_equal(progress.walk, WALK_ALL);
    assert_int_equal(progress.key_len, 3);
    progress.walk = WALK_NONE;
    progress_plan(&progress, &(struct meta_changes_reply){ 0 }, 2);
    assert_int_equal(progress.walk, WALK_OWED);
    assert_int_equal(progress.key_len, 0);
}

static void failed_versions_are_retried_less_often(void **state)
{
    (void)state;
    const struct meta_changes_reply page = { .lag.failed = 1 };
    struct progress progress = { 0 };
    for (unsigned round = 0; round < 4; round++) {
        progress_plan(&progress, &page, 0);
        assert_int_equal(progress.walk, WALK_NONE);
        assert_int_equal(progress.retry_ms, 30000u << round);
        progress_plan(&progress, &page, progress.retry_ms);
        assert_int_equal(progress.walk, WALK_OWED);
        progress.walk = WALK_NONE;
    }
}

static void damaged_bytes_reach_no_assertion(void **state)
{
    (void)state;
    struct enc bytes = ENC_INIT;
    struct progress progress = { .key_len = 2 };
    progress_encode(&bytes, &progress);
    for (size_t at = 0; at < bytes.len; at++) {
        for (unsigned value = 0; value < 256; value++, bytes.data[at]++) {
            if (progress_decode(enc_slice(&bytes), &progress) == ERRC_OK) {
                progress_plan(&progress, &(struct meta_changes_reply){ .destination.resyncs = 1000 }, 1);
                assert_int_equal(progress.walk, WALK_ALL);
            }
        }
    }
    enc_free(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_gap_during_a_scan_causes_another),
        cmocka_unit_test(failed_versions_are_retried_less_often),
        cmocka_unit_test(damaged_bytes_reach_no_assertion),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
