/* The pauses between calls to a service. */
#include "features/remote/http/backoff.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void pauses_double_vary_and_heed_the_service(void **state)
{
    const struct backoff backoff = { .first_ms = 250, .most_ms = 5000 };
    uint32_t limit_ms = backoff.first_ms, last_ms = 0;
    unsigned repeats = 0;
    (void)state;
    for (unsigned failures = 1; failures <= 1000; failures++) {
        const uint32_t pause_ms = backoff_pause_ms(env_real(), backoff, failures, 1);
        assert_in_range(pause_ms, limit_ms / 2, limit_ms);
        assert_int_equal(backoff_pause_ms(env_real(), backoff, failures, 60000), 60000);
        repeats += pause_ms == last_ms;
        last_ms = pause_ms;
        limit_ms = 2 * limit_ms < backoff.most_ms ? 2 * limit_ms : backoff.most_ms;
    }
    assert_true(repeats < 500);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(pauses_double_vary_and_heed_the_service) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
