/* The verdict on a store's files. Each letter is a disk or voter: Same, Changed, New (not stored), or '-' for one that does not answer. */
#include "server/cluster/file_identity.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static bool is_copy(const char *letters, bool are_voters)
{
    json_auto_t *stored = json_object(), *present = json_object();
    for (size_t i = 0; letters[i] != '\0'; i++) {
        const char name[] = { (char)('a' + i), '\0' };
        if (letters[i] != 'N') {
            (void)json_object_set_new(stored, name, json_pack("[i,i,i]", 7, 100, 0));
        }
        if (letters[i] != '-') {
            (void)json_object_set_new(present, name, json_pack("[i,i,i]", 7, letters[i] == 'S' ? 100 : 200, 0));
        }
    }
    return file_identities_differ(stored, present, are_voters);
}

static void a_server_is_judged_by_its_known_disks(void **state)
{
    (void)state;
    assert_true(is_copy("CNN", false));
    assert_true(is_copy("CCS-", false));
    assert_false(is_copy("CS", false));
    assert_false(is_copy("NN", false));
}

static void a_voter_may_move_or_be_replaced(void **state)
{
    (void)state;
    assert_false(is_copy("CSS", true));
    assert_false(is_copy("CS-", true));
    assert_false(is_copy("CSN", true));
    assert_false(is_copy("NS-", true));
    assert_false(is_copy("CNN", true)); /* an earlier release has stored only this one */
}

/* Passing for the original would store the changed identities, so a later check could not tell any more. */
static void new_voters_do_not_hide_a_copy(void **state)
{
    (void)state;
    assert_true(is_copy("C", true));
    assert_true(is_copy("CC-", true));
    assert_true(is_copy("CCN", true));
    assert_true(is_copy("CN-", true));
    assert_true(is_copy("CNN-", true));
    assert_true(is_copy("CCNN-", true));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_server_is_judged_by_its_known_disks),
        cmocka_unit_test(a_voter_may_move_or_be_replaced),
        cmocka_unit_test(new_voters_do_not_hide_a_copy),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
