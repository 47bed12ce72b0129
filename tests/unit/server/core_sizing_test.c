/* Goal: --threads acts as given, and only a machine with both cores and memory gets more malloc arenas. */
#include "server/start/core_sizing.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct core_sizing sizing_of(double cores, uint64_t memory_mib, unsigned threads)
{
    return core_sizing((struct host_resources){ .memory_bytes = memory_mib << 20, .cores = cores }, threads);
}

static void only_the_default_number_of_loops_is_limited(void **state)
{
    (void)state;
    assert_int_equal(sizing_of(0.5, 256, 0).loop_count, 1);
    assert_int_equal(sizing_of(192, 65536, 0).loop_count, 64);
    assert_int_equal(sizing_of(2, 65536, 200).loop_count, 200);
}

static void arenas_follow_loops_and_memory(void **state)
{
    (void)state;
    assert_int_equal(sizing_of(1, 65536, 0).arena_count, 2);
    assert_int_equal(sizing_of(64, 256, 0).arena_count, 2);
    assert_int_equal(sizing_of(64, 4096, 0).arena_count, 8);
    assert_int_equal(sizing_of(64, 65536, 0).arena_count, 64);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(only_the_default_number_of_loops_is_limited),
                                        cmocka_unit_test(arenas_follow_loops_and_memory) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
