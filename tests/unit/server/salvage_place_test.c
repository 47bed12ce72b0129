/*
 * Goal: a salvage chooses a placement group that can name the disks of all of an extent's shards. The map is made by hand.
 */
#include "metadata/machine/disk_groups.h"
#include "server/recovery/salvage/salvage_parts.h"
#include "server/server.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define SHARDS 6

/* Its disks have consecutive numbers. The extent is on the disks 1 to SHARDS. */
static struct meta_group group_of(uint32_t id, unsigned first_disk, uint8_t disk_count)
{
    struct meta_group group = { .id = id, .disk_count = disk_count, .class_k = 4, .class_m = 2, .primary = 0x3f };
    for (unsigned i = 0; i < disk_count; i++) {
        group.disks[i].bytes[0] = (uint8_t)(first_disk + i);
    }
    return group;
}

static uint32_t chosen_of(struct meta_group first, struct meta_group second)
{
    static struct server server;
    struct meta_group groups[] = { first, second };
    struct salvage_disk disks[SHARDS];
    struct salvage_shard shards[SHARDS];
    for (uint8_t i = 0; i < SHARDS; i++) {
        disks[i] = (struct salvage_disk){ .id = { { (uint8_t)(i + 1) } } };
        shards[i] = (struct salvage_shard){ .disk = i, .index = i };
    }
    struct salvage_walk walk = {
        .server = &server, .map = { .revision = 1, .group_count = 2, .groups = groups }, .disks = disks, .shards = shards
    };
    struct salvage_extent found = { .extent = { .code = { .k = 4, .m = 2 }, .logical_bytes = 1 }, .count = SHARDS };
    assert_true(salvage_group_choose(&walk, &found, &(struct meta_bucket){ .class_k = 4, .class_m = 2 }));
    disk_groups_free(&walk.disk_groups);
    return found.extent.group;
}

static void the_group_with_most_shards_is_chosen(void **state)
{
    (void)state;
    assert_int_equal(chosen_of(group_of(1, 6, 12), group_of(2, 4, GROUP_DISKS_MAX - 3)), 2);
    assert_int_equal(chosen_of(group_of(1, 2, 12), group_of(2, 1, GROUP_DISKS_MAX)), 2);
}

static void a_group_without_positions_for_the_other_shards_comes_last(void **state)
{
    (void)state;
    assert_int_equal(chosen_of(group_of(1, 4, GROUP_DISKS_MAX - 2), group_of(2, 6, 12)), 2);
    assert_int_equal(chosen_of(group_of(1, 4, GROUP_DISKS_MAX), group_of(2, 100, 12)), 2);
    assert_int_equal(chosen_of(group_of(1, 4, GROUP_DISKS_MAX), group_of(2, 5, GROUP_DISKS_MAX - 3)), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_group_with_most_shards_is_chosen),
        cmocka_unit_test(a_group_without_positions_for_the_other_shards_comes_last),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
