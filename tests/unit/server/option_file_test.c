/*
 * Goal: a value survives every way of typing its line, and a secret loses none of its characters.
 * Method: seeded random values with random blanks, quotes, comments and line ends around them.
 */
#include "common/io/option_file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define PICK(choices) ((choices)[(size_t)rand_r(&seed) % (sizeof(choices) / sizeof((choices)[0]))])

static void values_survive_their_decoration(void **state)
{
    static const char *const blanks[] = { "", " ", "\t ", "\xc2\xa0" };
    static const char *const comments[] = { "", " # checked", "\t#x", "\xc2\xa0# a = b" };
    static const char *const ends[] = { "\n", "\r\n", "\r" };
    static const char *const marks[] = { "", "\xef\xbb\xbf" };
    static const char *const quotes[] = { "", "'", "\"" };
    static const char *const starts[] = { "a", "#", ";", "=", "[" };
    static const char *const secret_parts[] = { "a", "#", ";", "=", "\"", "'", "\\", "\xc3\xa0" };
    static const char *const quoted_parts[] = { "a", " ", " # ", " ;" };
    unsigned seed = 40;
    (void)state;
    for (unsigned round = 0; round < 5000; round++) {
        char value[32], text[128];
        struct option_file file;
        const char *quote = PICK(quotes), *end = PICK(ends);
        int len = snprintf(value, sizeof(value), "%s", PICK(starts));
        for (unsigned i = 0; i < 4; i++) {
            len += snprintf(value + len, 4, "%s", quote[0] != '\0' && round % 4 < 2 ? PICK(quoted_parts) : PICK(secret_parts));
        }
        len = snprintf(text, sizeof(text), "%s# title%s%skey%s=%s%s%s%s%s%s%s", PICK(marks), end, PICK(blanks), PICK(blanks), PICK(blanks),
                       quote, value, quote, PICK(comments), PICK(blanks), end);
        assert_int_equal(option_file_parse(text, (size_t)len, "f", round % 2 ? OPTION_SYNTAX_INI : OPTION_SYNTAX_SHELL, &file, NULL),
                         ERRC_OK);
        assert_int_equal(file.count, 1);
        assert_int_equal(file.entries[0].line, 2);
        assert_string_equal(file.entries[0].key, "key");
        assert_string_equal(file.entries[0].value, value);
        option_file_close(&file);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(values_survive_their_decoration) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
