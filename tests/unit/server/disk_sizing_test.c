/* Goal: the disks of a process share its resources, and only fast media on large machines get more readers. */
#include "server/cluster/disks/disk_sizing.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct host_resources small = { .memory_bytes = 512u << 20, .cores = 0.5, .open_files = 1024 };
static const struct host_resources large = { .memory_bytes = UINT64_C(256) << 30, .cores = 64, .open_files = 524288 };

static void memory_and_files_are_shared(void **state)
{
    (void)state;
    assert_int_equal(disk_sizing(small, 4, MEDIUM_ANY).index_cache_bytes, 16u << 20);
    assert_int_equal(disk_sizing(small, 64, MEDIUM_ANY).index_cache_bytes, 4u << 20);
    assert_int_equal(disk_sizing(large, 64, MEDIUM_HDD).index_cache_bytes, 512u << 20);
    assert_int_equal(disk_sizing(large, 1, MEDIUM_HDD).index_cache_bytes, 1u << 30);
    assert_int_equal(disk_sizing(large, 60, MEDIUM_HDD).segment_files_max, 2048);
    assert_int_equal(disk_sizing(large, 256, MEDIUM_HDD).segment_files_max, 1024);
}

static void readers_follow_the_medium(void **state)
{
    (void)state;
    assert_int_equal(disk_sizing(large, 24, MEDIUM_NVME).reader_threads, 16);
    assert_int_equal(disk_sizing(large, 24, MEDIUM_SSD).reader_threads, 8);
    assert_int_equal(disk_sizing(large, 24, MEDIUM_HDD).reader_threads, 2);
    assert_int_equal(disk_sizing(large, 24, MEDIUM_ANY).reader_threads, 8);
    assert_int_equal(disk_sizing(small, 6, MEDIUM_ANY).reader_threads, 2);
    assert_int_equal(disk_sizing(small, 6, MEDIUM_NVME).reader_threads, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(memory_and_files_are_shared),
        cmocka_unit_test(readers_follow_the_medium),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
