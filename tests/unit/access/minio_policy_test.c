/* Goal: two policies are equal exactly if they differ only in order, repetition and lists of one. Method: examples, and random lists. */
#include "gateway/access/policy/minio_policy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

static bool are_equal(const char *text, const char *other)
{
    const bool is_equal = minio_policy_equal(slice_str(text), slice_str(other));
    assert_true(is_equal == minio_policy_equal(slice_str(other), slice_str(text)));
    return is_equal;
}

static void only_the_meaning_counts(void **state)
{
    (void)state;
    assert_true(are_equal("{\"a\":\"x\",\"b\":[{\"c\":[1,2]},true]}", "{\"b\":[true,{\"c\":[2,1,2]}],\"a\":[\"x\"]}"));
    assert_false(are_equal("{\"a\":\"x\",\"b\":\"y\"}", "{\"a\":\"y\",\"b\":\"x\"}"));
    assert_false(are_equal("{\"a\":\"x\"}", "{\"a\":\"x\",\"b\":[]}"));
    assert_false(are_equal("{\"a\":[\"x\",\"y\"]}", "{\"a\":\"x,y\"}"));
    assert_false(are_equal("{\"a\":1}", "{\"a\":\"1\"}"));
    assert_false(are_equal("{\"a\":[]}", "{\"a\":{}}"));
    assert_false(are_equal("{", "{"));
    assert_false(are_equal("{}", ""));
    assert_false(are_equal("{\"a\":1}", "{\"a\":[[[[[[[[[[[[[[[[[[[[2]]]]]]]]]]]]]]]]]]]]}"));
}

/* Returns its values as bits. */
static unsigned list_write(unsigned *seed, struct enc *text)
{
    unsigned members = 0;
    enc_format(text, "{\"Action\":[");
    for (unsigned left = 1 + (unsigned)rand_r(seed) % 5; left > 0; left--) {
        const unsigned value = (unsigned)rand_r(seed) % 3;
        members |= 1u << value;
        enc_format(text, "\"%u\"%s", value, left > 1 ? "," : "]}");
    }
    return members;
}

static void lists_are_sets(void **state)
{
    (void)state;
    unsigned seed = 1;
    for (unsigned round = 0; round < 2000; round++) {
        struct enc text = ENC_INIT, other = ENC_INIT;
        const unsigned members = list_write(&seed, &text), other_members = list_write(&seed, &other);
        assert_int_equal(minio_policy_equal(enc_slice(&text), enc_slice(&other)), members == other_members);
        enc_free(&text);
        enc_free(&other);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(only_the_meaning_counts), cmocka_unit_test(lists_are_sets) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
