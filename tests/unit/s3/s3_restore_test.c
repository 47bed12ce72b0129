/* The body of RestoreObject and the expiry of a restored copy, with seeded random values. */
#include "gateway/s3/documents/s3_restore.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define DAY_MS UINT64_C(86400000)

static void only_valid_days_and_tiers_are_read(void **state)
{
    static const char *const tiers[] = { "Bulk", "Standard", "Expedited", "bulk" };
    unsigned short seed[3] = { 1, 2, 3 };
    (void)state;
    for (unsigned round = 0; round < 2000; round++) {
        const long days = nrand48(seed) % 7 - 3 + nrand48(seed) % 3 * (S3_RESTORE_DAYS_MAX / 2), tier = nrand48(seed) % 4;
        const bool is_nested = round % 2 == 0;
        char body[200];
        struct arena arena;
        struct s3_restore got;
        arena_init(&arena, 1u << 20);
        (void)snprintf(body, sizeof(body), "<RestoreRequest><Days>%ld</Days>%s<Tier>%s</Tier>%s</RestoreRequest>", days,
                       is_nested ? "<GlacierJobParameters>" : "", tiers[tier], is_nested ? "</GlacierJobParameters>" : "");
        const bool is_read = s3_restore_read(&arena, slice_str(body), &got, NULL) == S3_ERROR_NONE;
        assert_int_equal(is_read, days >= 1 && days <= S3_RESTORE_DAYS_MAX && tier <= S3_RESTORE_EXPEDITED);
        assert_true(!is_read || (got.days == days && got.speed == tier));
        assert_int_not_equal(s3_restore_read(&arena, slice_of(body, (size_t)nrand48(seed) % strlen(body)), &got, NULL), S3_ERROR_NONE);
        arena_done(&arena);
    }
}

static void a_copy_expires_at_the_first_midnight_after_its_days(void **state)
{
    unsigned short seed[3] = { 4, 5, 6 };
    (void)state;
    /* Three days from 15 October 2012, 10:30 UTC, end when 19 October begins. */
    assert_int_equal(s3_restore_expiry_ms(UINT64_C(1350297000000), 3, 0), UINT64_C(1350604800000));
    for (unsigned round = 0; round < 10000; round++) {
        const uint64_t now_ms = (uint64_t)nrand48(seed) * 997;
        const uint32_t days = 1 + (uint32_t)nrand48(seed) % S3_RESTORE_DAYS_MAX;
        const uint64_t expiry_ms = s3_restore_expiry_ms(now_ms, days, DAY_MS);
        assert_int_equal(expiry_ms % DAY_MS, 0);
        assert_in_range(expiry_ms - now_ms, days * DAY_MS, (days + 1) * DAY_MS - 1);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_valid_days_and_tiers_are_read),
        cmocka_unit_test(a_copy_expires_at_the_first_midnight_after_its_days),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
