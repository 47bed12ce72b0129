/* Default schemes and capacities, on fixed and seeded layouts. Capacity is compared with placing one stripe after another. */
#include "server/cluster/machine_scheme.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define UNIT_BYTES   1000000
#define MACHINES_TOP 8
#define DISKS_TOP    6

static json_t *layout_even(unsigned machines, unsigned disks)
{
    json_t *layout = json_array();
    json_auto_t *sizes = json_array();
    for (unsigned i = 0; i < disks; i++) {
        (void)json_array_append_new(sizes, json_integer(UNIT_BYTES));
    }
    for (unsigned i = 0; i < machines; i++) {
        (void)json_array_append(layout, sizes);
    }
    return layout;
}

static json_t *layout_draw(unsigned seed)
{
    json_t *layout = json_array();
    for (int machines = 2 + rand_r(&seed) % (MACHINES_TOP - 1); machines > 0; machines--) {
        json_t *sizes = json_array();
        for (int disks = 1 + rand_r(&seed) % DISKS_TOP; disks > 0; disks--) {
            (void)json_array_append_new(sizes, json_integer((json_int_t)(20 + rand_r(&seed) % 100) * UNIT_BYTES));
        }
        (void)json_array_append_new(layout, sizes);
    }
    return layout;
}

/* Takes a unit from each of the emptiest disks, and from no machine more than the parity. */
static bool stripe_place(json_t *layout, struct scheme scheme)
{
    unsigned used[MACHINES_TOP] = { 0 };
    for (int shard = 0; shard < scheme.k + scheme.m; shard++) {
        json_t *best = NULL;
        unsigned best_at = 0;
        for (unsigned at = 0; at < MACHINES_TOP * DISKS_TOP; at++) {
            json_t *disk = json_array_get(json_array_get(layout, at / DISKS_TOP), at % DISKS_TOP);
            const unsigned taken = used[at / DISKS_TOP];
            if (__builtin_popcount(taken) < scheme.m && (taken >> at % DISKS_TOP & 1) == 0 &&
                json_integer_value(disk) > json_integer_value(best)) {
                best = disk;
                best_at = at;
            }
        }
        if (best == NULL) {
            return false;
        }
        used[best_at / DISKS_TOP] |= 1U << best_at % DISKS_TOP;
        (void)json_integer_set(best, json_integer_value(best) - UNIT_BYTES);
    }
    return true;
}

static void the_manuals_table_holds(void **state)
{
    (void)state;
    static const unsigned rows[][4] = { { 2, 1, 1, 1 }, { 2, 2, 2, 2 }, { 2, 4, 4, 4 },  { 3, 1, 2, 1 }, { 3, 2, 4, 2 }, { 3, 4, 8, 4 },
                                        { 4, 1, 2, 2 }, { 4, 2, 6, 2 }, { 4, 4, 12, 4 }, { 5, 1, 2, 2 }, { 5, 2, 6, 2 }, { 5, 4, 12, 4 } };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        json_auto_t *layout = layout_even(rows[i][0], rows[i][1]);
        assert_int_equal(machine_scheme_default(layout).k, rows[i][2]);
        assert_int_equal(machine_scheme_default(layout).m, rows[i][3]);
    }
}

static void the_default_survives_a_machine_and_holds_what_is_printed(void **state)
{
    (void)state;
    for (unsigned seed = 0; seed < 200; seed++) {
        json_auto_t *layout = layout_draw(seed);
        const struct scheme scheme = machine_scheme_default(layout);
        const uint64_t printed = machine_scheme_capacity(layout, scheme);
        uint64_t placed = 0;
        while (stripe_place(layout, scheme)) {
            placed += (uint64_t)scheme.k * UNIT_BYTES / 100 * 95;
        }
        assert_true(placed > 0);
        assert_in_range(placed, printed / 100 * 85, printed); /* a greedy placement is not the best one */
    }
}

static void any_of_five_machines_can_be_removed(void **state)
{
    (void)state;
    for (unsigned seed = 0; seed < 500; seed++) {
        json_auto_t *layout = layout_draw(seed);
        const struct scheme scheme = machine_scheme_default(layout);
        (void)json_array_remove(layout, seed % json_array_size(layout));
        assert_true(json_array_size(layout) < 4 || stripe_place(layout, scheme));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_manuals_table_holds),
        cmocka_unit_test(the_default_survives_a_machine_and_holds_what_is_printed),
        cmocka_unit_test(any_of_five_machines_can_be_removed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
