/* Goal: two policies are equal exactly if they differ only in order, repetition and lists of one. Method: examples, and random lists. */
#include "gateway/access/policy/minio_policy.h"

#include "common/base/level.h"
#include "gateway/access/name_pin.h"
#include "gateway/access/policy/policy_written.h"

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

static void any_written_text_reads_back(void **state)
{
    (void)state;
    unsigned seed = 2;
    for (unsigned round = 0; round < 2000; round++) {
        struct enc written = ENC_INIT, stored = ENC_INIT, read = ENC_INIT;
        for (unsigned left = (unsigned)rand_r(&seed) % 40; left > 0; left--) {
            enc_u8(&written, (uint8_t)rand_r(&seed));
        }
        enc_u8(&written, (uint8_t) "} \t\r\n"[rand_r(&seed) % 5]); /* as JSON ends */
        enc_format(&stored, "{}");
        policy_written_append(&stored, enc_slice(&written));
        struct slice text = enc_slice(&stored);
        assert_int_equal(name_pins_take(&text).len, 0);
        assert_true(slice_equal_str(policy_written_strip(text), "{}"));
        assert_true(policy_written_read(text, &read) && slice_equal(enc_slice(&read), enc_slice(&written)));
        text.len -= 1 + (size_t)rand_r(&seed) % 3;
        assert_false(policy_written_read(text, &read));
        enc_free(&written);
        enc_free(&stored);
        enc_free(&read);
    }
}

static enum errc store_at(unsigned level, unsigned statements, bool *ret_has_written)
{
    struct enc given = ENC_INIT, text = ENC_INIT;
    struct error e = ERROR_INIT;
    enc_format(&given, "{\"Statement\":[");
    for (unsigned left = statements; left > 0; left--) {
        enc_format(&given, "{\"Effect\":\"Deny\",\"Action\":\"s3:*Object\",\"Resource\":\"*\"}%s", left > 1 ? "," : "]}");
    }
    assert_int_equal(minio_policy_adapt(enc_slice(&given), MINIO_POLICY_SENT, &text, NULL, &e), ERRC_OK);
    const enum errc rc = minio_policy_keep_written(&text, enc_slice(&given), level, &e);
    *ret_has_written = policy_written_strip(enc_slice(&text)).len < text.len;
    enc_free(&given);
    enc_free(&text);
    return rc;
}

static void older_levels_get_only_what_they_can_read(void **state)
{
    (void)state;
    bool has_written = false;
    assert_true(store_at(LEVEL_MINIO_TOOLS - 1, 1, &has_written) == ERRC_OK && !has_written);
    assert_true(store_at(LEVEL_MINIO_TOOLS - 1, 300, &has_written) == ERRC_INVALID);
    assert_true(store_at(LEVEL_MINIO_TOOLS, 300, &has_written) == ERRC_OK && has_written);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(only_the_meaning_counts), cmocka_unit_test(lists_are_sets),
                                        cmocka_unit_test(any_written_text_reads_back),
                                        cmocka_unit_test(older_levels_get_only_what_they_can_read) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
