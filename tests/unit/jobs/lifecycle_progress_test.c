/*
 * Goal: what a bucket's rules have done is read as levels 4 and 5 write it, and transitions act only where the row says so.
 * Method: bytes written by hand from docs/formats/jobs.md.
 */
#include "features/jobs/lifecycle/lifecycle_progress.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

static enum errc decode(struct arena *arena, const uint8_t *bytes, size_t len, struct lifecycle_progress *ret)
{
    arena_done(arena);
    arena_init(arena, 1u << 20);
    return lifecycle_progress_decode(slice_of(bytes, len), arena, ret);
}

static void each_form_is_read(void **state)
{
    (void)state;
    static const uint8_t level_4[] = { 1, 50, 1, 51, 52, 1, 'k', 1, 2, 3, 4, 1, 2, 10, 11, 12 };
    static const uint8_t level_5[] = { 2, 50, 0, 51, 52, 9, 1, 1, 2, 3, 4, 5, 6 };
    struct lifecycle_progress progress;
    struct arena arena;
    struct enc again = ENC_INIT;
    arena_init(&arena, 0);
    assert_int_equal(decode(&arena, level_4, sizeof(level_4), &progress), ERRC_OK);
    assert_true(!progress.moves && progress.done && progress.day_ms == 50 && progress.job == 0 && progress.rule_count == 3);
    assert_true(progress.counts[2][LIFECYCLE_REMOVED] == 10 && progress.counts[2][LIFECYCLE_LOCKED] == 12 && progress.counts[1][0] == 0);
    lifecycle_progress_encode(&again, &progress);
    assert_int_equal(decode(&arena, again.data, again.len, &progress), ERRC_OK);
    assert_true(!progress.moves && progress.counts[2][LIFECYCLE_REMOVED_BYTES] == 11);

    assert_int_equal(decode(&arena, level_5, sizeof(level_5), &progress), ERRC_OK);
    assert_true(progress.moves && progress.job == 9 && progress.counts[0][LIFECYCLE_MOVED] == 3 && progress.counts[0][LIFECYCLE_FAILED] == 6);
    enc_reset(&again);
    lifecycle_progress_encode(&again, &progress);
    assert_true(slice_equal(enc_slice(&again), slice_of(level_5, sizeof(level_5))));

    assert_true(decode(&arena, level_5, 0, &progress) == ERRC_OK && !progress.moves); /* new rules at level 4 */
    assert_true(decode(&arena, level_5, 1, &progress) == ERRC_OK && progress.moves);  /* and at level 5 */
    for (size_t len = 2; len < sizeof(level_5); len++) {
        assert_int_equal(decode(&arena, level_5, len, &progress), ERRC_CORRUPT);
        assert_true(progress.rule_count == 0 && progress.counts[0][LIFECYCLE_REMOVED] == 0);
    }
    assert_int_equal(decode(&arena, (const uint8_t *)"\x03", 1, &progress), ERRC_FORMAT);
    enc_free(&again);
    arena_done(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_form_is_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
