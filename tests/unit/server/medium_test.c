/* medium_test - detection in a mock of sysfs, the count of failure domains in seeded maps, and the encoding of media. */
#include "common/base/mem.h"
#include "common/base/storage_class.h"
#include "server/cluster/medium_room.h"
#include "server/datadir/medium_detect.h"

#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cmocka.h>

/* PATH=TEXT is a file, and PATH>TARGET a link. */
static const char *const mock_sysfs[] = {
    "sda/device/model=ST20000NM007D",
    "sda/queue/rotational=1",
    "sda/sda1/partition=1",
    "sda/slaves/.empty=",
    "sdb/device/model=MZ7L3960",
    "sdb/queue/rotational=0",
    "sdc/device/model=HARDDISK",
    "sdc/device/vendor=QEMU",
    "sdc/queue/rotational=1",
    "vda/queue/rotational=1",
    "nvme0n1/device/model=MZQL27T6",
    "nvme0n1/queue/rotational=0",
    "nvme0n1/nsid=1",
    "nvme1n1/device/model=Amazon Elastic Block Store",
    "nvme1n1/queue/rotational=0",
    "nvme1n1/nsid=1",
    "md0/slaves/sda1>sda/sda1",
    "md0/slaves/nvme0n1>nvme0n1",
    "dm-0/slaves/md0>md0",
    "dm-1/slaves/nvme0n1>nvme0n1",
    "dm-2/slaves/vda>vda",
    "dm-2/slaves/sdb>sdb",
    "dm-3/slaves/dm-3>dm-3",
    "dm-4/slaves/sda1>sda/sda1",
    "dm-4/slaves/sda2>sda/sda2",
    "sda/sda2/partition=2",
    "sda/device/vpd_pg80=\001\200\001\014    ZVT0ABCD",
    "nvme0n1/device/serial=S6CKNE0T   ",
    "sdb/device/serial=A\033[2J",
    "vda/serial=volume-7",
};

static void entry_make(const char *root, const char *entry)
{
    char *path = mem_format("%s/%.*s", root, (int)strcspn(entry, "=>"), entry);
    const char *value = strpbrk(entry, "=>");
    for (char *slash = strchr(path + strlen(root), '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdir(path, 0700);
        *slash = '/';
    }
    if (*value == '>') {
        char *target = mem_format("%s/%s", root, value + 1);
        assert_int_equal(symlink(target, path), 0);
        mem_free(target);
    } else {
        FILE *file = fopen(path, "we");
        assert_true(file != NULL && fprintf(file, "%s\n", value + 1) > 0 && fclose(file) == 0);
    }
    mem_free(path);
}

static int entry_remove(const char *path, const struct stat *stat, int kind, struct FTW *walk)
{
    (void)stat;
    (void)kind;
    (void)walk;
    return remove(path);
}

static void devices_are_followed_through_their_layers(void **state)
{
    static const struct {
        const char *device;
        uint8_t medium;
        const char *disk, *serial;
    } cases[] = {
        { "sda", MEDIUM_HDD, "sda", "ZVT0ABCD" },
        { "sda/sda1", MEDIUM_HDD, "sda", "ZVT0ABCD" },
        { "sdb", MEDIUM_SSD, "sdb", "A" },
        { "sdc", MEDIUM_ANY, "sdc", "" },
        { "vda", MEDIUM_ANY, "vda", "volume-7" },
        { "nvme0n1", MEDIUM_NVME, "nvme0n1", "S6CKNE0T" },
        { "nvme1n1", MEDIUM_ANY, "nvme1n1", "" },
        { "dm-0", MEDIUM_HDD, "md0", "" },
        { "dm-1", MEDIUM_NVME, "nvme0n1", "S6CKNE0T" },
        { "dm-2", MEDIUM_ANY, "dm-2", "" },
        { "dm-3", MEDIUM_ANY, "dm-3", "" },
        { "dm-4", MEDIUM_HDD, "sda", "ZVT0ABCD" },
        { "missing", MEDIUM_ANY, "", "" },
    };
    char root[] = "/tmp/cairn-sysfs-XXXXXX";
    (void)state;
    assert_non_null(mkdtemp(root));
    for (size_t i = 0; i < sizeof(mock_sysfs) / sizeof(mock_sysfs[0]); i++) {
        entry_make(root, mock_sysfs[i]);
    }
    for (unsigned i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char *link = mem_format("dev/block/259:%u>%s", i, cases[i].device);
        entry_make(root, link);
        mem_free(link);
        assert_int_equal(medium_detect(root, makedev(259, i)), cases[i].medium);
        const struct block_device found = medium_detect_device(root, makedev(259, i));
        assert_string_equal(found.name, cases[i].disk);
        assert_string_equal(found.serial, cases[i].serial);
    }
    assert_int_equal(nftw(root, entry_remove, 8, FTW_DEPTH | FTW_PHYS), 0);
}

/* Tries every choice of disks. */
static bool can_place(const struct meta_cluster_reply *map, uint8_t medium, int width, unsigned per_node)
{
    for (unsigned chosen = 0; chosen < 1u << map->disk_count; chosen++) {
        unsigned in_node[4] = { 0 };
        bool fits = __builtin_popcount(chosen) == width;
        for (uint32_t i = 0; fits && i < map->disk_count; i++) {
            const struct meta_disk *disk = &map->disks[i];
            fits = (chosen >> i & 1) == 0 ||
                   (disk->state == META_DISK_IN && medium_fits(medium, disk->medium) && ++in_node[disk->node.bytes[0]] <= per_node);
        }
        if (fits) {
            return true;
        }
    }
    return false;
}

static void a_medium_may_not_weaken_a_scheme(void **state)
{
    unsigned seed = 1;
    (void)state;
    for (unsigned round = 0; round < 500; round++) {
        struct meta_disk disks[9] = { 0 };
        const struct meta_cluster_reply map = { .disks = disks, .disk_count = 9 };
        for (uint32_t i = 0; i < map.disk_count; i++) {
            disks[i].node.bytes[0] = (uint8_t)(rand_r(&seed) % 4);
            disks[i].medium = rand_r(&seed) % 3 ? MEDIUM_NVME : MEDIUM_ANY;
            disks[i].state = rand_r(&seed) % 8 ? META_DISK_IN : META_DISK_DRAINING;
        }
        const struct layout_class class = { (uint8_t)(1 + round % 3), (uint8_t)(1 + round % 2), MEDIUM_NVME };
        const int width = class.k + class.m;
        const bool has_disks = can_place(&map, MEDIUM_NVME, width, map.disk_count);
        const bool is_as_safe = can_place(&map, MEDIUM_NVME, width, class.m) == can_place(&map, MEDIUM_ANY, width, class.m);
        assert_int_equal(medium_room_check(&map, class, true, NULL) == ERRC_OK, has_disks);
        assert_int_equal(medium_room_check(&map, class, false, NULL) == ERRC_OK, has_disks && is_as_safe);
    }
}

static void commands_with_media_need_their_level(void **state)
{
    struct storage_classes list = { .standard_medium = MEDIUM_HDD }, back;
    struct enc setting = ENC_INIT, bytes = ENC_INIT;
    (void)state;
    assert_int_equal(storage_classes_set(&list, slice_str("F"), 2, 1, MEDIUM_NVME), ERRC_OK);
    storage_classes_encode(&setting, &list);
    assert_true(slice_equal_str(enc_slice(&setting), "\3\201\1\1F\2\201\3"));
    assert_int_equal(storage_classes_decode(enc_slice(&setting), &back), ERRC_OK);
    assert_true(back.standard_medium == MEDIUM_HDD && back.classes[0].medium == MEDIUM_NVME);
    const struct meta_command commands[] = {
        { .type = META_CMD_SETTING_PUT, .setting_put = { slice_str(STORAGE_CLASSES_SETTING), enc_slice(&setting) } },
        { .type = META_CMD_DISK_PUT, .disk_put.disk.medium = MEDIUM_SSD },
        { .type = META_CMD_GROUP_PUT, .group_put.group = { .class_k = 1, .medium = MEDIUM_SSD } },
        { .type = META_CMD_BUCKET_CREATE, .bucket_create.bucket.has_own_medium = true },
        { .type = META_CMD_BUCKET_CLASS, .bucket_class.class_medium = MEDIUM_SSD },
        { .type = META_CMD_BUCKET_CLASS, .bucket_class.has_own_medium = true },
    };
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        enc_reset(&bytes);
        meta_command_encode(&bytes, &commands[i]);
        assert_int_equal(meta_command_level(enc_slice(&bytes)), LEVEL_MEDIA);
    }
    enc_free(&setting);
    enc_free(&bytes);
}

/* Each digit of the layout is the number of disks of a node. */
static void best_scheme_check(const char *layout, unsigned k, unsigned m)
{
    struct meta_disk disks[16];
    struct meta_cluster_reply map = { .disks = disks };
    for (uint8_t node = 0; layout[node] != '\0'; node++) {
        for (int i = 0; i < layout[node] - '0'; i++) {
            disks[map.disk_count++] = (struct meta_disk){ .node = { { 1, node } }, .state = META_DISK_IN };
        }
    }
    struct layout_class best;
    assert_int_equal(medium_room_best_scheme(&map, MEDIUM_ANY, &best), k > 0);
    assert_true(k == 0 || (best.k == k && best.m == m));
    assert_false(medium_room_best_scheme(&map, MEDIUM_HDD, &best));
}

static void the_best_scheme_survives_any_node(void **state)
{
    (void)state;
    best_scheme_check("", 0, 0);
    best_scheme_check("6", 0, 0);
    best_scheme_check("14", 1, 1);
    best_scheme_check("111", 2, 1);
    best_scheme_check("44", 2, 2);
    best_scheme_check("1111", 2, 2);
    best_scheme_check("144", 3, 2);
    best_scheme_check("222", 4, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(devices_are_followed_through_their_layers),
        cmocka_unit_test(a_medium_may_not_weaken_a_scheme),
        cmocka_unit_test(the_best_scheme_survives_any_node),
        cmocka_unit_test(commands_with_media_need_their_level),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
