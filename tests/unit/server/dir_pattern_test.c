/* Goal: "{1...4}" means what it means on MinIO's command line, and what has no meaning is refused with its name. Method: a table. */
#include "common/base/mem.h"
#include "server/config/dir_pattern.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define TEXTS_MAX 12

static void expect(const char *pattern, const char *wanted)
{
    char *texts[TEXTS_MAX];
    char joined[512] = "";
    unsigned count = 0;
    struct error e = ERROR_INIT;
    assert_int_equal(dir_pattern_expand(pattern, TEXTS_MAX, texts, &count, &e), ERRC_OK);
    for (unsigned i = 0; i < count; i++) {
        size_t len = strlen(joined);
        (void)snprintf(joined + len, sizeof(joined) - len, "%s%s", i > 0 ? " " : "", texts[i]);
        mem_free(texts[i]);
    }
    assert_string_equal(joined, wanted);
}

static void ranges_are_taken_apart(void **state)
{
    (void)state;
    expect("/data", "/data");
    expect("/data{1...3}", "/data1 /data2 /data3");
    expect("/d{9...11}/x", "/d9/x /d10/x /d11/x");
    expect("/d{08...10}", "/d08 /d09 /d10");
    expect("/d{0...1}", "/d0 /d1");
    expect("/{a...c}", "/a /b /c");
    expect("/{a...b}/{1...2}", "/a/1 /a/2 /b/1 /b/2");
    expect("/d{2...2}", "/d2");
    expect("/{x}/{1,2}", "/{x}/{1,2}");
    expect("/{x{1...2}}", "/{x1} /{x2}");
}

static void refuse(const char *pattern, const char *word)
{
    char *texts[TEXTS_MAX];
    unsigned count = 0;
    struct error e = ERROR_INIT;
    assert_true(dir_pattern_is(pattern));
    assert_int_equal(dir_pattern_expand(pattern, TEXTS_MAX, texts, &count, &e), ERRC_INVALID);
    if (strstr(e.text, word) == NULL || strstr(e.text, pattern) == NULL) {
        fail_msg("'%s' has no '%s'", e.text, word);
    }
}

static void what_makes_no_sense_is_refused(void **state)
{
    (void)state;
    refuse("/d{1..4}", "three dots");
    refuse("/d{4...1}", "ascending");
    refuse("/d{1...}", "ascending");
    refuse("/d{...4}", "ascending");
    refuse("/d{a...4}", "ascending");
    refuse("/d{1....4}", "ascending");
    refuse("/d{1...13}", "more than 12");
    refuse("/d{1...999999999}", "more than 12");
    refuse("/d{1...99999999999999999999}", "ascending");
    refuse("/d{1...2}/{2...1}", "ascending");
    assert_false(dir_pattern_is("/a..b/{c}/{d"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ranges_are_taken_apart),
        cmocka_unit_test(what_makes_no_sense_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
