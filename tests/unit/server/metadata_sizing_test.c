/* The sizes of the metadata database follow the machine, its cgroups (here: files made by the test) and the options. */
#include "server/cluster/metadata_sizing.h"

#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define GIB (UINT64_C(1) << 30)

static const struct host_resources machine = { .memory_bytes = 64 * GIB, .cores = 24, .open_files = 65536 };

static void file_write(const char *path, const char *text)
{
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static int entry_remove(const char *path, const struct stat *stat, int kind, struct FTW *walk)
{
    (void)stat;
    (void)kind;
    (void)walk;
    return remove(path);
}

static void limits_are(const char *groups, uint64_t memory_bytes, unsigned cores)
{
    struct host_resources host = machine;
    file_write("groups", groups);
    host_resources_limit(&host, "groups", ".");
    assert_int_equal(host.memory_bytes, memory_bytes);
    assert_int_equal(host_core_count(&host), cores);
}

static void the_lowest_limit_of_the_cgroups_applies(void **state)
{
    (void)state;
    char folder[] = "/tmp/cairn-cgroups-XXXXXX";
    assert_non_null(mkdtemp(folder));
    assert_int_equal(chdir(folder), 0);
    assert_true(mkdir("slice", 0700) == 0 && mkdir("slice/unit", 0700) == 0 && mkdir("memory", 0700) == 0 &&
                mkdir("cpu,cpuacct", 0700) == 0);
    file_write("slice/memory.max", "2147483648\n");
    file_write("slice/cpu.max", "max 100000\n");
    file_write("slice/unit/memory.max", "max\n");
    file_write("slice/unit/cpu.max", "250000 100000\n");
    file_write("memory/memory.limit_in_bytes", "1073741824\n");
    file_write("cpu,cpuacct/cpu.cfs_quota_us", "50000\n");
    file_write("cpu,cpuacct/cpu.cfs_period_us", "100000\n");
    limits_are("0::/slice/unit\n", 2 * GIB, 3);
    limits_are("5:memory:/not/mounted\n4:cpu,cpuacct:/\n", GIB, 1);
    limits_are("nonsense\n\n1:\n0::/\n", 64 * GIB, 24);
    file_write("memory.max", "4294967296\n");
    limits_are("0::/\n", 4 * GIB, 24);
    file_write("pids.max", "128\n");
    limits_are("0::/\n", 4 * GIB, 8);
    assert_int_equal(chdir("/"), 0);
    assert_int_equal(nftw(folder, entry_remove, 4, FTW_DEPTH | FTW_PHYS), 0);
}

static void sizes_are(const struct server_options *options, struct host_resources host, uint64_t cache_bytes, unsigned files,
                      unsigned threads)
{
    const struct kv_options sizes = metadata_sizing(options, host);
    assert_int_equal(sizes.cache_bytes, cache_bytes);
    assert_int_equal(sizes.open_files, files);
    assert_int_equal(sizes.background_threads, threads);
}

static void sizes_follow_the_host_unless_they_are_given(void **state)
{
    (void)state;
    static const struct server_options voter = { .command = SERVER_METADATA }, server = { .command = SERVER_ALL };
    static const struct server_options given = { .metadata_cache_bytes = GIB, .metadata_open_files = 100, .metadata_threads = 40 };
    sizes_are(&voter, machine, 16 * GIB, 16384, 12);
    sizes_are(&server, machine, 8 * GIB, 16384, 12);
    sizes_are(&server, (struct host_resources){ GIB / 8, 0.5, UINT64_MAX, 0 }, GIB / 32, 65536, 2);
    sizes_are(&given, machine, GIB, 100, 40);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_lowest_limit_of_the_cgroups_applies),
        cmocka_unit_test(sizes_follow_the_host_unless_they_are_given),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
