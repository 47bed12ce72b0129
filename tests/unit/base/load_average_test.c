/* load_average_test - the average follows a lasting load, ignores a burst, and stays between 0 and 1. */
#include "common/base/load_average.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#define SECOND_NS UINT64_C(1000000000)

static unsigned percent_after(struct load_average *average, unsigned seconds, unsigned busy_percent)
{
    for (unsigned i = 0; i < seconds; i++) {
        load_average_add(average, average->now_ns + SECOND_NS, average->busy_ns + SECOND_NS / 100 * busy_percent);
    }
    return (unsigned)(average->share * 100);
}

static void only_a_lasting_load_counts(void **state)
{
    (void)state;
    struct load_average average = { .share = 0 };
    assert_in_range(percent_after(&average, 10, 100), 1, 20);
    assert_in_range(percent_after(&average, 300, 80), 78, 80);
    assert_in_range(percent_after(&average, 300, 0), 0, 1);
}

static void it_is_always_a_share(void **state)
{
    (void)state;
    unsigned seed = 1;
    struct load_average average = { .share = 0 };
    for (unsigned i = 0; i < 10000; i++) {
        const uint64_t passed_ns = (uint64_t)(rand_r(&seed) % 200) * SECOND_NS, busy_ns = (uint64_t)(rand_r(&seed) % 200) * SECOND_NS;
        load_average_add(&average, average.now_ns + passed_ns, average.busy_ns + busy_ns);
        assert_true(average.share >= 0 && average.share <= 1);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(only_a_lasting_load_counts), cmocka_unit_test(it_is_always_a_share) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
