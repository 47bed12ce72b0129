/*
 * Goal: a line of a list names the key that its writer meant, or is refused.
 * Method: a table; and random keys, encoded as reports do it.
 */
#include "tools/cli/buckets/key_line.h"

#include "gateway/s3/s3_uri.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

static const char *parse(const char *text, bool is_first, uint8_t line[256], struct key_line *ret)
{
    struct slice bare = key_line_bare(slice_str(text), is_first);
    memcpy(line, bare.data, bare.len);
    return key_line_parse(line, bare.len, ret);
}

static void lines_as_people_write_them(void **state)
{
    (void)state;
    static const char *const rows[][3] = {
        /* line, key, version */
        { "b,k", "k", "" },
        { "b,k\r\n", "k", "" },
        { "\xef\xbb\xbf"
          "b,k,\n",
          "k", "" },
        { "b,a+b%2B%2f,v", "a b+/", "v" },
        { "\"b\",\"a,\"\"\",\"v\",\"true\"", "a,\"", "v" },
        { "b,k,v,what \" ever", "k", "v" },
        { "b,a\"b", "a\"b", "" },
        { "b;a,k;v", "a,k", "v" },
        { "b,a;k", "a;k", "" },
        { "b\tk\t\tx", "k", "" },
        { " b , \" k\" , v ", " k", "v" },
        { "s3://b/a,k", "a,k", "" },
    };
    static const char *const wrong[] = { "k",          "b,",    ",k",       "b|k",    "s3://b", "s3://b/",
                                         "s3://b,a/k", "b,\"k", "b,\"k\"x", "b,100%", "b,%4",   "b,%zz" };
    uint8_t line[256];
    struct key_line got;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_null(parse(rows[i][0], true, line, &got));
        assert_true(slice_equal_str(got.bucket, "b") && slice_equal_str(got.key, rows[i][1]) && slice_equal_str(got.version, rows[i][2]));
    }
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        assert_non_null(parse(wrong[i], false, line, &got));
    }
}

static void any_key_comes_back(void **state)
{
    (void)state;
    uint64_t random = 3;
    for (unsigned round = 0; round < 20000; round++) {
        uint8_t key[20];
        size_t len = 1 + fixture_random(&random) % sizeof(key);
        struct enc line = ENC_INIT;
        struct key_line got;
        for (size_t i = 0; i < len; i++) {
            key[i] = (uint8_t)fixture_random(&random);
        }
        enc_format(&line, "b,");
        s3_uri_encode(&line, slice_of(key, len), true);
        assert_null(key_line_parse(line.data, line.len, &got));
        assert_true(slice_equal(got.key, slice_of(key, len)));
        enc_free(&line);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lines_as_people_write_them),
        cmocka_unit_test(any_key_comes_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
