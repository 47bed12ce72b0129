/* Goal: sizes and counts are read as people mean them, or not at all. Method: tables. */
#include "common/base/amount_text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void sizes_are_read(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint64_t bytes;
    } rows[] = {
        { "0", 0 }, { "17", 17 }, { "17B", 17 }, { "1k", 1000 }, { "1KB", 1000 }, { "1Ki", 1024 }, { "1kib", 1024 }, { "10 GiB", 10ull << 30 },
        { "10GB", 10000000000 }, { "1.5TiB", 3ull << 39 }, { "0.001M", 1000 }, { "0.1KiB", 102 }, { "2.0", 2 }, { "8191.999PiB", 9223370910954868965 },
        { "9223372036854775807", AMOUNT_MAX },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        uint64_t bytes = 1;
        assert_true(amount_text_read_size(rows[i].text, &bytes));
        assert_int_equal(bytes, rows[i].bytes);
    }
}

static void what_is_no_size_is_refused(void **state)
{
    (void)state;
    static const char *const texts[] = { "", "GiB", "-1", "+1", " 1", "1 ", "1  G", "1.", ".5G", "1.5", "1,5G", "1.2345G", "1iB", "1GiBs",
                                         "1EB", "1e3", "0x10", "8192PiB", "9223372036854775808", "18446744073709551617" };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        uint64_t bytes;
        assert_false(amount_text_read_size(texts[i], &bytes));
    }
}

static void counts_are_whole_and_no_bytes(void **state)
{
    (void)state;
    uint64_t count;
    assert_true(amount_text_read_count("1.5k", &count));
    assert_int_equal(count, 1500);
    assert_false(amount_text_read_count("1.5", &count));
    assert_false(amount_text_read_count("0.1Ki", &count));
    assert_false(amount_text_read_count("1MB", &count));
}

static void sizes_are_written(void **state)
{
    (void)state;
    char text[AMOUNT_TEXT_BYTES];
    assert_string_equal(amount_text_size(1023, text), "1023 B");
    assert_string_equal(amount_text_size(1536, text), "1.5 KiB");
    assert_string_equal(amount_text_size(UINT64_MAX, text), "16384.0 PiB");
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(sizes_are_read), cmocka_unit_test(what_is_no_size_is_refused),
                                        cmocka_unit_test(counts_are_whole_and_no_bytes), cmocka_unit_test(sizes_are_written) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
