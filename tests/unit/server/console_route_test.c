/* The console's targets and URLs: examples, and properties of seeded random texts. */
#include "common/base/codec.h"
#include "server/config/public_url.h"
#include "server/console/console_route.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#define ROUNDS 5000

static const char *random_text(unsigned *seed, const char *start, struct enc *out)
{
    static const char *const pieces[] = { "nas", ".", "..", "/", ":", "80", "443", "[::1]", "[", "?", "%2F", ";", " ", "\"", "\r", "@" };
    enc_reset(out);
    enc_format(out, "%s", start);
    for (int left = rand_r(seed) % 6; left > 0; left--) {
        enc_format(out, "%s", pieces[(size_t)rand_r(seed) % (sizeof(pieces) / sizeof(pieces[0]))]);
    }
    enc_u8(out, 0);
    return (const char *)out->data;
}

static void a_target_is_passed_on_unchanged(void **state)
{
    struct enc text = ENC_INIT;
    unsigned seed = 1;
    (void)state;
    for (unsigned i = 0; i < ROUNDS; i++) {
        const char *target = random_text(&seed, "/api/s3?/", &text);
        const struct console_route route = console_route_of(slice_str(target));
        assert_int_equal(route.kind, CONSOLE_S3);
        assert_true(slice_equal_str(route.target, target + strlen("/api/s3?")));
        assert_int_equal(console_route_of(slice_str(random_text(&seed, "/api/s3/", &text))).kind, CONSOLE_UNKNOWN);
    }
    enc_free(&text);
}

static void an_accepted_url_needs_no_escaping(void **state)
{
    struct enc text = ENC_INIT;
    unsigned seed = 2, accepted_count = 0;
    (void)state;
    for (unsigned i = 0; i < ROUNDS; i++) {
        const char *url = random_text(&seed, "http://", &text);
        const struct slice origin = public_url_origin(url);
        if (origin.len > 0) {
            accepted_count++;
            assert_null(strpbrk(url, "; \"\r?"));
            assert_null(memchr(origin.data, '@', origin.len));
        }
    }
    assert_true(accepted_count > 0);
    enc_free(&text);
}

static void origins_are_compared_as_in_browsers(void **state)
{
    (void)state;
    assert_true(public_urls_share_origin("https://NAS:443/console/", "https://nas"));
    assert_false(public_urls_share_origin("http://nas:443", "http://nas"));
    assert_false(public_urls_share_origin(NULL, NULL));
    assert_true(public_url_is_origin("http://[::1]:80/"));
    assert_false(public_url_is_origin("http://nas:80/s3"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_target_is_passed_on_unchanged),
        cmocka_unit_test(an_accepted_url_needs_no_escaping),
        cmocka_unit_test(origins_are_compared_as_in_browsers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
