/*
 * Goal: a bucket is marked as having had one owner only if no other account has ever had its name.
 * Method: seeded creations and deletions against a model, with the upgrade and a restore at random points.
 */
#include "common/base/level.h"
#include "metadata/machine/apply/apply_names.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define NAMES 6
#define STEPS 40

static uint64_t bucket_create(struct fixture *f, const char *name, unsigned account)
{
    char owner[META_ACCOUNT_ID_BYTES];
    memset(owner, (int)('a' + account), sizeof(owner));
    const struct meta_command command = {
        .type = META_CMD_BUCKET_CREATE,
        .bucket_create.bucket = { .name = slice_str(name), .owner = slice_of(owner, sizeof(owner)), .class_k = 4, .class_m = 2 }
    };
    const struct meta_result result = fixture_apply(f, &command);
    assert_int_equal(result.outcome, META_OK);
    return result.value;
}

static void bucket_delete(struct fixture *f, const char *name)
{
    const struct meta_command command = { .type = META_CMD_BUCKET_DELETE, .bucket_delete.name = slice_str(name) };
    assert_int_equal(fixture_apply(f, &command).outcome, META_OK);
}

struct name_model {
    uint64_t id;     /* 0: there is no such bucket now */
    unsigned owners; /* a bit for each account that has had it */
    bool is_known;   /* the history was complete when it was created */
};

static void seed_run(uint64_t seed)
{
    struct fixture f;
    struct name_model names[NAMES] = { { .id = 0 } };
    uint64_t random = seed * 0x9e3779b97f4a7c15u;
    const uint64_t upgrade_step = fixture_random(&random) % 8, restore_step = fixture_random(&random) % STEPS * 2;
    bool is_complete = true;
    fixture_open(&f);
    for (uint64_t step = 0; step < STEPS; step++) {
        const size_t at = fixture_random(&random) % NAMES;
        const unsigned account = fixture_random(&random) % 4 == 0;
        const char name[] = { 'b', (char)('0' + at), '\0' };
        if (step == upgrade_step) {
            fixture_level(&f, LEVEL_NAMES);
        } else if (step == restore_step && step > upgrade_step) {
            const struct meta_command resume = { .type = META_CMD_HISTORY_RESUME, .history_resume = { f.clock_ms } };
            assert_int_equal(fixture_apply(&f, &resume).outcome, META_OK);
            is_complete = false;
        } else if (names[at].id != 0) {
            bucket_delete(&f, name);
            names[at].id = 0;
            is_complete = is_complete && step > upgrade_step;
        } else {
            names[at] = (struct name_model){ bucket_create(&f, name, account), names[at].owners | 1u << account, is_complete };
        }
        for (size_t i = 0; i < NAMES; i++) {
            const bool is_marked = names[i].id != 0 && fixture_bucket_get(&f, names[i].id).has_had_one_owner;
            const bool may_be = step >= upgrade_step && names[i].id != 0 && names[i].owners != 3 && names[i].is_known;
            if (is_marked ? !may_be : may_be && is_complete) {
                fail_msg("seed %llu: step %llu, name %zu", (unsigned long long)seed, (unsigned long long)step, i);
            }
        }
    }
    fixture_close(&f);
}

static void the_mark_follows_the_history(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 300; seed++) {
        seed_run(seed);
    }
}

static void too_many_names_end_the_history(void **state)
{
    (void)state;
    struct fixture f;
    struct enc count = ENC_INIT;
    fixture_open(&f);
    fixture_level(&f, LEVEL_NAMES);
    enc_uint(&count, NAMES_RECORDED_MAX - 1);
    const struct meta_command put = { .type = META_CMD_SETTING_PUT, .setting_put = { slice_str("bucket-names"), enc_slice(&count) } };
    assert_int_equal(fixture_apply(&f, &put).outcome, META_OK);
    enc_free(&count);
    static const char *const names[] = { "last", "last", "one-more" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        assert_true(fixture_bucket_get(&f, bucket_create(&f, names[i], 0)).has_had_one_owner);
        bucket_delete(&f, names[i]);
    }
    assert_false(fixture_bucket_get(&f, bucket_create(&f, "one-more", 1)).has_had_one_owner);
    fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_mark_follows_the_history),
        cmocka_unit_test(too_many_names_end_the_history),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
