/* Goal: under random additions and removals, the table has exactly what a plain array says. */
#include "common/base/id_table.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define IDS 500

struct item {
    uint8_t id[ID_BYTES];
    unsigned value;
};

static void it_agrees_with_an_array(void **state)
{
    struct id_table table = { 0 };
    unsigned values[IDS] = { 0 };
    unsigned count = 0;
    uint64_t seed = 1;
    (void)state;
    for (unsigned step = 1; step <= 50000; step++) {
        const unsigned number = (unsigned)(fixture_random(&seed) % IDS);
        uint8_t id[ID_BYTES] = { 0 };
        store_be64(id + (number % 2 == 0 ? 0 : 8), number);
        struct item *item = id_table_find(&table, id);
        assert_int_equal(item != NULL ? item->value : 0, values[number]);
        count -= item != NULL ? 1 : 0;
        if (fixture_random(&seed) % 3 == 0) {
            id_table_remove(&table, item != NULL ? item->id : id);
            values[number] = 0;
        } else {
            item = id_table_put(&table, id, sizeof(*item));
            assert_int_equal(item->value, values[number]);
            item->value = values[number] = step;
            count++;
        }
        assert_int_equal(table.count, count);
    }
    id_table_free(&table);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(it_agrees_with_an_array) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
