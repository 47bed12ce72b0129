/* What an operator is shown of a bucket's lifecycle rules, also where they or their progress are damaged. */
#include "server/admin/buckets/bucket_rules.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <cmocka.h>

#define RULES "head\n<LifecycleConfiguration><Rule><ID>r</ID><Status>Enabled</Status><Filter><Prefix/></Filter>" \
              "<Expiration><Days>1</Days></Expiration></Rule></LifecycleConfiguration>"

/* Of one bucket: its state, and how many rules are listed. */
static void shown(const char *document, const struct meta_job *job, const char *state, size_t rules)
{
    struct bucket_rules bucket = { .act = false };
    arena_init(&bucket.arena, 1u << 20);
    bucket_rules_read(&bucket, slice_str(document), job);
    json_t *json = bucket_rules_json(&bucket);
    const json_t *list = json_object_get(json, "rules");
    assert_string_equal(json_string_value(json_object_get(json, "state")), state);
    assert_int_equal(json_array_size(list), rules);
    for (size_t i = 0; i < rules; i++) {
        assert_int_equal(json_integer_value(json_object_get(json_array_get(list, i), "removed")), 0);
    }
    json_decref(json);
    bucket_rules_end(&bucket);
}

static void damaged_rules_are_shown(void **state)
{
    (void)state;
    const struct meta_job job = { .kind = META_JOB_LIFECYCLE, .id = 1 };
    shown(RULES, NULL, "asleep", 1);
    shown(RULES, &job, "acting", 1);
    shown("", &job, "unreadable", 0);
    shown("head\n<LifecycleConfiguration><Rule>", &job, "unreadable", 0);
    shown("head\n<LifecycleConfiguration><Rule><Status>Enabled</Status></Rule></LifecycleConfiguration>", NULL, "unreadable", 0);
}

static void damaged_progress_is_none(void **state)
{
    (void)state;
    const struct meta_job job = { .kind = META_JOB_LIFECYCLE, .id = 1, .value = slice_str("\xff\xff\xff") };
    shown(RULES, &job, "acting", 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(damaged_rules_are_shown),
        cmocka_unit_test(damaged_progress_is_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
