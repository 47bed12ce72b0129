/*
 * Goal: the statements of `cairn bucket allow` read back as what was granted, and a removal takes exactly the grants in its folder.
 * Method: seeded random grants and removals, compared with a table.
 */
#include "tools/cli/objects/grant_statement.h"

#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define GRANTEE_COUNT 3
#define FOLDER_COUNT  6

static const char *const user_ids[GRANTEE_COUNT] = { NULL, "AIDA1", "AIDA12" };
static const char *const folders[FOLDER_COUNT] = { "", "a/", "a/b/", "ab/", "a$/", "{$/é }/" };

struct model {
    bool is_granted[GRANTEE_COUNT][GRANT_RIGHT_COUNT][FOLDER_COUNT];
};

static unsigned index_of(const char *text, const char *const *texts, unsigned count)
{
    for (unsigned at = 0; at < count; at++) {
        if (text == texts[at] || (text != NULL && texts[at] != NULL && strcmp(texts[at], text) == 0)) {
            return at;
        }
    }
    fail_msg("'%s' was never granted", text);
    return 0;
}

static void model_check(const json_t *statements, const struct model *model)
{
    struct model found = { 0 };
    for (size_t i = 0; i < json_array_size(statements); i++) {
        struct grant_terms terms;
        assert_true(grant_statement_read(json_array_get(statements, i), "box", &terms));
        const unsigned grantee = index_of(terms.user_id, user_ids, GRANTEE_COUNT);
        found.is_granted[grantee][terms.right][index_of(terms.place.key, folders, FOLDER_COUNT)] = true;
        for (size_t earlier = 0; earlier < i; earlier++) {
            assert_false(json_equal(json_array_get(statements, earlier), json_array_get(statements, i)));
        }
    }
    assert_memory_equal(&found, model, sizeof(found));
}

static void step_take(json_t *statements, struct model *model, uint64_t *random)
{
    const uint64_t grantee = fixture_random(random) % GRANTEE_COUNT, folder = fixture_random(random) % FOLDER_COUNT;
    const enum grant_right right = grantee > 0 && fixture_random(random) % 2 == 0 ? GRANT_WRITE : GRANT_READ;
    struct grant_terms terms = { .right = right, .user_id = user_ids[grantee], .user_arn = "arn:aws:iam::000000000000:user/app" };
    struct error e = ERROR_INIT;
    assert_int_equal(grant_place_read("box", folder > 0 ? folders[folder] : NULL, true, &terms.place, &e), ERRC_OK);
    if (fixture_random(random) % 3 > 0) {
        grant_statements_add(statements, &terms);
        model->is_granted[grantee][right][folder] = true;
        return;
    }
    grant_statements_remove(statements, &terms);
    for (unsigned inner = 0; inner < FOLDER_COUNT; inner++) {
        if (strncmp(folders[inner], folders[folder], strlen(folders[folder])) == 0) {
            model->is_granted[grantee][right][inner] = false;
        }
    }
}

static void grants_agree_with_a_table(void **state)
{
    (void)state;
    uint64_t random = 74;
    json_auto_t *statements = json_array();
    struct model model = { 0 };
    for (unsigned step = 0; step < 1000; step++) {
        step_take(statements, &model, &random);
        model_check(statements, &model);
    }
}

static void other_patterns_are_not_folders(void **state)
{
    (void)state;
    static const char *const resources[] = {
        "box", "box/", "box/a*", "box/a/?", "box/*/a/*", "box/${aws:username}/*", "box2/*", "box/${*"
    };
    for (size_t i = 0; i < sizeof(resources) / sizeof(resources[0]); i++) {
        json_auto_t *statement = json_pack("{s:s,s:s,s:s,s:s+}", "Effect", "Allow", "Principal", "*", "Action", "s3:GetObject", "Resource",
                                           "arn:aws:s3:::", resources[i]);
        struct grant_terms terms;
        assert_false(grant_statement_read(statement, "box", &terms));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(grants_agree_with_a_table),
        cmocka_unit_test(other_patterns_are_not_folders),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
