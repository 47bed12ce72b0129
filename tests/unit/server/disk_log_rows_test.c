/* Goal: a change writes only its node's row, and no disk is lost on its way from one row to another. */
#include "server/fsck/disk_log_rows.h"
#include "tests/lib/feature_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define NODES 1024
#define DISKS (4 * NODES)

static struct disk_log_rows rows;

/* Node 0 is the shared row. */
static struct disk_log *put(unsigned disk, unsigned node)
{
    return disk_log_rows_put(&rows, (struct disk_id){ { 1, (uint8_t)disk, (uint8_t)(disk >> 8) } },
                             (struct node_id){ { (uint8_t)node, (uint8_t)(node >> 8) } });
}

/* Returns how many commands it took. Everything is then read back, as by a new leader. */
static uint64_t write_and_load(struct feature_world *world)
{
    const uint64_t before = world->machine.index;
    assert_true(disk_log_rows_write(&rows, &world->process));
    assert_true(disk_log_rows_load(&rows, &world->process, true));
    return world->machine.index - before;
}

static void each_node_has_a_row(void **state)
{
    for (unsigned i = 0; i < DISKS; i++) {
        put(i, 1 + i % NODES)->written = i;
    }
    assert_int_equal(write_and_load(*state), NODES);
    assert_int_equal(rows.disks.count, DISKS);
    disk_log_rows_remove(&rows, put(7, 8));
    assert_int_equal(write_and_load(*state), 1);
    assert_int_equal(rows.disks.count, DISKS - 1);
    assert_int_equal(put(DISKS - 1, NODES)->written, DISKS - 1);
    disk_log_rows_free(&rows);
}

static void disks_leave_the_shared_row_one_by_one(void **state)
{
    put(1, 0)->written = 10;
    put(2, 0)->doubted = true;
    (void)write_and_load(*state);
    put(1, 5)->written++;
    (void)write_and_load(*state); /* both rows have the first disk now */
    (void)write_and_load(*state);
    assert_int_equal(put(1, 5)->written, 11);
    assert_true(put(2, 0)->doubted);
    assert_int_equal(rows.changed_count, 0);
    disk_log_rows_free(&rows);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_node_has_a_row, feature_world_open, feature_world_close),
        cmocka_unit_test_setup_teardown(disks_leave_the_shared_row_one_by_one, feature_world_open, feature_world_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
