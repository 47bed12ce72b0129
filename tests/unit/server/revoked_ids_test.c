/* A storage node drops a removed gateway only after a year in which it could not renew its certificate. */
#include "server/cluster/revoked_ids.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static const uint8_t ids[2][ID_BYTES] = { { 1 }, { 2 } };

static void restart(struct id_table *list)
{
    struct enc file = ENC_INIT;
    revoked_ids_encode(list, &file);
    id_table_free(list);
    revoked_ids_decode(list, enc_slice(&file));
    enc_free(&file);
}

static void an_id_that_a_restore_brings_back_starts_again(void **state)
{
    (void)state;
    struct id_table list = { 0 };
    revoked_ids_decode(&list, slice_of(ids, sizeof(ids)));
    for (unsigned hour = 1; hour < REVOKED_IDS_ABSENT_HOURS_MAX; hour++) {
        assert_true(revoked_ids_age(&list, SLICE_EMPTY, 1));
        restart(&list);
    }
    assert_int_equal(list.count, 2);
    assert_true(revoked_ids_age(&list, slice_of(ids[1], ID_BYTES), 1));
    assert_null(id_table_find(&list, ids[0]));
    assert_false(revoked_ids_age(&list, slice_of(ids[1], ID_BYTES), REVOKED_IDS_ABSENT_HOURS_MAX));
    assert_true(revoked_ids_age(&list, SLICE_EMPTY, REVOKED_IDS_ABSENT_HOURS_MAX - 1));
    assert_non_null(id_table_find(&list, ids[1]));
    id_table_free(&list);
}

static void a_damaged_age_counts_as_zero(void **state)
{
    (void)state;
    for (unsigned bit = 0; bit < 8 * ID_BYTES; bit++) {
        struct id_table list = { 0 };
        struct enc file = ENC_INIT;
        assert_true(revoked_ids_add(&list, slice_of(ids, sizeof(ids))) && revoked_ids_age(&list, SLICE_EMPTY, 5));
        revoked_ids_encode(&list, &file);
        id_table_free(&list);
        file.data[ID_BYTES + bit / 8] ^= (uint8_t)(1u << bit % 8);
        revoked_ids_decode(&list, enc_slice(&file));
        assert_int_equal(((struct revoked_id *)id_table_find(&list, ids[0]))->absent_hours, 0);
        assert_int_equal(((struct revoked_id *)id_table_find(&list, ids[1]))->absent_hours, 5);
        id_table_free(&list);
        enc_free(&file);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_id_that_a_restore_brings_back_starts_again),
        cmocka_unit_test(a_damaged_age_counts_as_zero),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
