/* Layouts that need more than loop devices. sysfs and the table of mounts are mocks; tests/recovery/file_systems.py has real ones. */
#include "common/io/dir_ballast.h"
#include "common/io/dir_limit.h"
#include "common/io/dir_pool.h"

#include <fcntl.h>
#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cmocka.h>

static char root[] = "/tmp/cairn-dir-pool-XXXXXX";
static int root_fd;

static char mounts[] = "30 1 0:50 / /tank/a rw shared:1 - zfs tank/a rw,xattr\n"
                       "31 1 0:51 / /tank/b rw - zfs tank/deep/b rw\n"
                       "32 1 0:52 / /tanker rw - zfs tanker rw\n"
                       "33 1 8:1 / /one rw - xfs /dev/sda1 rw,noquota\n"
                       "34 1 8:2 / /two rw - xfs /dev/sda2 rw,usrquota\n"
                       "35 1 0:53 / /nas rw - nfs4 nas:/share rw\n"
                       "36 1 0:54 / /cut rw - zfs";

static int mock_make(void **state)
{
    (void)state;
    static const char *const folders[] = { "dev",      "dev/block",          "sda", "sda/sda1",  "sda/sda1/partition",
                                           "sda/sda2", "sda/sda2/partition", "sdb", "dm-0",      "dm-0/slaves",
                                           "dm-1",     "dm-1/slaves",        "md0", "md0/slaves" };
    static const char *const links[][2] = {
        { "dev/block/8:1", "../../sda/sda1" },    { "dev/block/8:2", "../../sda/sda2" }, { "dev/block/253:1", "../../dm-1" },
        { "dev/block/9:0", "../../md0" },         { "dm-1/slaves/dm-0", "../../dm-0" },  { "dm-0/slaves/sda1", "../../sda/sda1" },
        { "dm-0/slaves/sda2", "../../sda/sda2" }, { "md0/slaves/sdb", "../../sdb" },     { "md0/slaves/sda1", "../../sda/sda1" },
    };
    assert_non_null(mkdtemp(root));
    root_fd = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++) {
        assert_int_equal(mkdirat(root_fd, folders[i], 0700), 0);
    }
    for (size_t i = 0; i < sizeof(links) / sizeof(links[0]); i++) {
        assert_int_equal(symlinkat(links[i][1], root_fd, links[i][0]), 0);
    }
    return 0;
}

static int entry_remove(const char *path, const struct stat *status, int kind, struct FTW *walk)
{
    (void)status;
    (void)kind;
    (void)walk;
    return remove(path);
}

static int mock_remove(void **state)
{
    (void)state;
    (void)close(root_fd);
    return nftw(root, entry_remove, 8, FTW_DEPTH | FTW_PHYS);
}

static struct dir_pool pool_of(unsigned major_number, unsigned minor_number)
{
    const struct dir_pool_clues clues = { .volume = makedev(major_number, minor_number),
                                          .block_count = 1000 + minor_number,
                                          .sysfs = root,
                                          .mounts = fmemopen(mounts, strlen(mounts), "r") };
    struct dir_pool pool;
    dir_pool_deduce(&clues, &pool);
    (void)fclose(clues.mounts);
    return pool;
}

static void datasets_belong_to_their_pool(void **state)
{
    (void)state;
    const struct dir_pool a = pool_of(0, 50), b = pool_of(0, 51), other = pool_of(0, 52), cut = pool_of(0, 54);
    assert_string_equal(a.space, b.space);
    assert_string_equal(a.device, b.device);
    assert_string_not_equal(a.space, other.space);
    assert_string_not_equal(a.device, other.device);
    assert_string_equal(cut.device, "0:54");
}

static void layers_lead_to_their_disk(void **state)
{
    (void)state;
    const struct dir_pool one = pool_of(8, 1), two = pool_of(8, 2), encrypted = pool_of(253, 1), array = pool_of(9, 0);
    assert_string_not_equal(one.space, two.space);
    assert_string_equal(one.device, "sda");
    assert_string_equal(two.device, "sda");
    assert_string_equal(encrypted.device, "sda");
    assert_string_equal(array.device, "md0");
}

static void only_some_file_systems_may_hide_a_limit(void **state)
{
    (void)state;
    assert_false(pool_of(8, 1).may_hide_limit);
    assert_true(pool_of(8, 2).may_hide_limit);
    assert_true(pool_of(0, 50).may_hide_limit);
    assert_true(pool_of(0, 53).may_hide_limit);
}

static void a_damaged_limit_leaves_no_room(void **state)
{
    (void)state;
    assert_true(dir_ballast_limit_write(root_fd, 123456789));
    const int fd = openat(root_fd, DIR_BALLAST_LIMIT_NAME, O_RDWR | O_CLOEXEC);
    char byte;
    for (off_t at = 0; pread(fd, &byte, 1, at) == 1; at++) {
        const char damaged = (char)(byte ^ 1);
        assert_int_equal(dir_ballast_limit_read(root_fd), 123456789);
        assert_int_equal(pwrite(fd, &damaged, 1, at), 1);
        assert_int_equal(dir_ballast_limit_read(root_fd), 0);
        assert_int_equal(pwrite(fd, &byte, 1, at), 1);
    }
    (void)close(fd);
}

static unsigned mock_free_percent;

int fstatvfs(int fd, struct statvfs *ret) /* NOLINT(readability-inconsistent-declaration-parameter-name) */
{
    (void)fd;
    *ret = (struct statvfs){ .f_blocks = 100, .f_bavail = mock_free_percent };
    return 0;
}

static void only_a_refusal_beside_free_space_is_a_hidden_limit(void **state)
{
    (void)state;
    (void)unlinkat(root_fd, DIR_BALLAST_LIMIT_NAME, 0);
    dir_limit_add(root, 0, NULL);
    for (mock_free_percent = 0; mock_free_percent <= 50; mock_free_percent += 50) {
        assert_int_equal(dir_ballast_grow(root_fd), 0);
        assert_true(dir_limit_refused(root));
        assert_int_equal(dir_ballast_bytes(root_fd), 0);
        assert_int_equal(dir_ballast_limit_stamp(root_fd) != 0, mock_free_percent > 0);
    }
}

static void no_limit_is_learned_from_files_that_cannot_be_counted(void **state)
{
    (void)state;
    (void)unlinkat(root_fd, DIR_BALLAST_LIMIT_NAME, 0);
    mock_free_percent = 50;
    assert_int_equal(dir_ballast_grow(root_fd), 0);
    const int first_free_fd = dup(root_fd);
    (void)close(first_free_fd);
    struct rlimit usual;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ (rlim_t)first_free_fd + 2, usual.rlim_max }), 0); /* none for a subfolder */
    const bool has_room = dir_limit_refused(root);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_false(has_room);
    assert_int_equal(dir_ballast_limit_stamp(root_fd), 0);
    assert_true(dir_limit_refused(root));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(datasets_belong_to_their_pool),
        cmocka_unit_test(layers_lead_to_their_disk),
        cmocka_unit_test(only_some_file_systems_may_hide_a_limit),
        cmocka_unit_test(a_damaged_limit_leaves_no_room),
        cmocka_unit_test(only_a_refusal_beside_free_space_is_a_hidden_limit),
        cmocka_unit_test(no_limit_is_learned_from_files_that_cannot_be_counted),
    };
    return cmocka_run_group_tests(tests, mock_make, mock_remove);
}
