/*
 * Goal: a text reads the same in every encoding, and what is no text is refused.
 * Method: seeded random texts across the reader's blocks, encoded by iconv.
 */
#include "common/io/text_input.h"

#include <errno.h>
#include <iconv.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

#define CHARACTERS_MAX 6000
#define TEXT_BYTES     (4 * CHARACTERS_MAX + 8)

static int load(const void *bytes, size_t len, size_t bytes_max, char **ret_text)
{
    char path[32];
    const int fd = memfd_create("text", 0);
    assert_int_equal(write(fd, bytes, len), len);
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    const int code = text_input_load(path, bytes_max, ret_text);
    (void)close(fd);
    return code;
}

static size_t encode(const char *encoding, uint32_t *codes, size_t count, char ret_bytes[TEXT_BYTES])
{
    iconv_t converter = iconv_open(encoding, "WCHAR_T");
    char *in = (char *)codes, *out = ret_bytes;
    size_t in_left = count * sizeof(*codes), out_left = TEXT_BYTES - 1;
    assert_int_equal(iconv(converter, &in, &in_left, &out, &out_left), 0);
    (void)iconv_close(converter);
    *out = '\0';
    return (size_t)(out - ret_bytes);
}

static void encodings_agree(void **state)
{
    static const char *const encodings[] = { "UTF-8", "UTF-16LE", "UTF-16BE" };
    static const uint32_t samples[] = { 'a', '\n', 0x7f, 0x80, 0x7ff, 0x800, 0xd7ff, 0xe000, 0xfeff, 0x10000, 0x1f600, 0x10ffff };
    static uint32_t codes[CHARACTERS_MAX] = { 0xfeff, '{' };
    static char wanted[TEXT_BYTES], saved[TEXT_BYTES];
    unsigned seed = 93;
    (void)state;
    for (unsigned round = 0; round < 300; round++) {
        const size_t count = 2 + (size_t)rand_r(&seed) % (CHARACTERS_MAX - 2), first = round % 2;
        char *text = NULL;
        for (size_t i = 2; i < count; i++) {
            codes[i] = samples[(size_t)rand_r(&seed) % (sizeof(samples) / sizeof(samples[0]))];
        }
        const size_t wanted_len = encode("UTF-8", codes + 1, count - 1, wanted);
        const size_t len = encode(encodings[round % 3], codes + first, count - first, saved);
        assert_int_equal(load(saved, len, wanted_len, &text), 0);
        assert_string_equal(text, wanted);
        text_input_free(text);
        assert_int_equal(load(saved, len, wanted_len - 1, &text), EFBIG);
    }
}

static void what_is_no_text_is_refused(void **state)
{
    static const struct {
        const char *bytes;
        size_t len;
    } files[] = { { "ab\0c", 4 },
                  { "\xff\xfez", 3 },
                  { "\xff\xfe\x00\xd8", 4 },
                  { "\xff\xfe\x00\xdc", 4 },
                  { "\xff\xfe\x00\xd8z\0", 6 },
                  { "\xff\xfe\0\0z\0\0\0", 8 } };
    char *text = NULL;
    (void)state;
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        assert_int_equal(load(files[i].bytes, files[i].len, 100, &text), EILSEQ);
    }
    assert_int_equal(load("", 0, 100, &text), 0);
    assert_string_equal(text, "");
    text_input_free(text);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(encodings_agree), cmocka_unit_test(what_is_no_text_is_refused) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
