/*
 * Goal: a request is traced as its traceparent says, one that is not sound counts as none, and no text is read beyond its end.
 * Method: a table after W3C Trace Context 3.2; every cut and changed byte of a sound one; counts of chance.
 */
#include "common/base/span.h"

#include "common/base/hex.h"
#include "common/base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <cmocka.h>

#define TRACE "0123456789abcdef00ff00ff00ff00fe"
#define SPAN "fedcba9876543210"
#define SOUND "00-" TRACE "-" SPAN "-01"

enum taken { FOLLOWED, NOT_TRACED, IGNORED };

/* With a sink that traces all others: what is ignored begins a trace. */
static enum taken taken_as(const char *text, size_t len)
{
    struct span_sink sink = { .one_in = 1, .seed = 7 };
    char *exact = mem_alloc(len > 0 ? len : 1);
    memcpy(exact, text, len);
    struct span_context context = span_context_of_request(&sink, slice_of(exact, len));
    mem_free(exact);
    return !span_is_wanted(&context) ? NOT_TRACED : span_context_is_root(&context) ? IGNORED : FOLLOWED;
}

static void headers_as_the_standard_has_them(void **state)
{
    static const struct {
        const char *text;
        enum taken taken;
    } rows[] = {
        { SOUND, FOLLOWED },
        { "00-" TRACE "-" SPAN "-03", FOLLOWED },
        { "00-" TRACE "-" SPAN "-00", NOT_TRACED },
        { "00-" TRACE "-" SPAN "-02", NOT_TRACED },
        { "01-" TRACE "-" SPAN "-01-later", FOLLOWED },
        { "01-" TRACE "-" SPAN "-01later", IGNORED },
        { SOUND "-more", IGNORED },
        { "ff-" TRACE "-" SPAN "-01", IGNORED },
        { "00-" TRACE "-FEDCBA9876543210-01", IGNORED },
        { "00-" TRACE "-0000000000000000-01", IGNORED },
        { "00-00000000000000000000000000000000-" SPAN "-01", IGNORED },
    };
    (void)state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_int_equal(taken_as(rows[i].text, strlen(rows[i].text)), rows[i].taken);
    }
}

static void a_cut_or_a_foreign_byte_is_ignored(void **state)
{
    (void)state;
    for (size_t at = 0; at < strlen(SOUND); at++) {
        assert_int_equal(taken_as(SOUND, at), IGNORED);
        for (unsigned byte = 0; byte < 256; byte++) {
            char text[] = SOUND;
            bool fits = text[at] == '-' ? byte == '-' : byte != 0 && strchr("0123456789abcdef", (int)byte) != NULL;
            text[at] = (char)byte;
            assert_true(fits || taken_as(text, strlen(SOUND)) == IGNORED);
        }
    }
}

static void a_child_keeps_the_trace_and_has_its_own_id(void **state)
{
    struct span_sink sink = { .seed = 7 };
    char text[ID_HEX_BYTES];
    (void)state;
    struct span_context parent = span_context_of_request(&sink, slice_str(SOUND));
    struct span_context one = span_context_child(&parent), other = span_context_child(&parent);
    hex_encode(parent.span_id, sizeof(parent.span_id), text);
    assert_string_equal(text, SPAN);
    hex_encode(one.trace_id, sizeof(one.trace_id), text);
    assert_string_equal(text, TRACE);
    assert_memory_not_equal(one.span_id, other.span_id, sizeof(one.span_id));
}

static void chance_takes_its_share(void **state)
{
    struct span_sink tenth = { .one_in = 10, .seed = 7 }, none = { .seed = 7 };
    unsigned traced = 0;
    (void)state;
    for (unsigned i = 0; i < 10000; i++) {
        struct span_context context = span_context_of_request(&tenth, SLICE_EMPTY), never = span_context_of_request(&none, SLICE_EMPTY);
        traced += span_is_wanted(&context);
        assert_false(span_is_wanted(&never));
    }
    assert_in_range(traced, 880, 1120); /* four standard deviations */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(headers_as_the_standard_has_them),
        cmocka_unit_test(a_cut_or_a_foreign_byte_is_ignored),
        cmocka_unit_test(a_child_keeps_the_trace_and_has_its_own_id),
        cmocka_unit_test(chance_takes_its_share),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
