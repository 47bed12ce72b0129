/* Who waits after failed sign-ins, how many guesses get through, and how many failures are reported. */
#include "gateway/request/access/sign_in_guard.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>

#define MS      UINT64_C(1000000)
#define SECOND  (1000 * MS)
#define GUESSER "192.0.2.1"

static struct sign_in_guard *guard;
static uint64_t now_ns, reported, skipped;

static void on_report(void *data, const struct sign_in_attempt *attempt, uint64_t skipped_count)
{
    (void)data;
    (void)attempt;
    reported++;
    skipped += skipped_count;
}

static int guard_open(void **state)
{
    (void)state;
    guard = sign_in_guard_create(&(struct sign_in_guard_config){ .slows_down = true, .seed = 7, .report = on_report });
    now_ns = SECOND;
    reported = skipped = 0;
    return 0;
}

static int guard_close(void **state)
{
    (void)state;
    sign_in_guard_destroy(guard);
    return 0;
}

static struct sign_in_verdict attempt(enum sign_in_result result, const char *name, const char *address)
{
    return sign_in_guard_judge(guard, &(struct sign_in_attempt){ SIGN_IN_S3, result, slice_str(name), slice_str(address) }, now_ns);
}

static bool passes_at_once(enum sign_in_result result, const char *name, const char *address)
{
    const struct sign_in_verdict verdict = attempt(result, name, address);
    return verdict.delay_ms == 0 && !verdict.is_withheld;
}

static void guess(unsigned count, const char *name, const char *address)
{
    for (unsigned i = 0; i < count; i++) {
        now_ns += attempt(SIGN_IN_WRONG_SECRET, name, address).delay_ms * MS;
    }
}

static void a_right_guess_waits_as_long_as_a_wrong_one(void **state)
{
    (void)state;
    for (unsigned i = 0; i < SIGN_IN_FREE_FAILURES; i++) {
        assert_true(passes_at_once(SIGN_IN_WRONG_SECRET, "root", GUESSER));
    }
    uint32_t delay_ms = 0;
    for (unsigned i = 0; i < 100; i++) {
        delay_ms = attempt(SIGN_IN_SIGNED, "root", GUESSER).delay_ms;
        assert_true(delay_ms > 0);
        assert_int_equal(attempt(SIGN_IN_WRONG_SECRET, "root", GUESSER).delay_ms, delay_ms);
        now_ns += delay_ms * MS;
    }
    assert_int_equal(delay_ms, SIGN_IN_DELAY_MS_MAX);
    now_ns += 180 * SECOND;
    assert_true(passes_at_once(SIGN_IN_WRONG_SECRET, "root", GUESSER));
}

static void the_rightful_user_is_spared(void **state)
{
    (void)state;
    assert_true(passes_at_once(SIGN_IN_PROVED, "known", GUESSER));
    assert_true(passes_at_once(SIGN_IN_SIGNED, "root", GUESSER)); /* a presigned URL proves nothing */
    guess(100, "known", GUESSER);
    guess(100, "root", GUESSER);
    assert_true(passes_at_once(SIGN_IN_PROVED, "known", GUESSER));
    assert_true(passes_at_once(SIGN_IN_PROVED, "root", "192.0.2.2"));
    assert_true(passes_at_once(SIGN_IN_PROVED, "neighbour", GUESSER));
    assert_int_equal(attempt(SIGN_IN_PROVED, "root", GUESSER).delay_ms, SIGN_IN_DELAY_MS_MAX);
    assert_true(passes_at_once(SIGN_IN_PROVED, "root", GUESSER));
    now_ns += 26 * (3600 * SECOND);
    guess(100, "known", GUESSER);
    assert_false(passes_at_once(SIGN_IN_PROVED, "known", GUESSER));
}

static void one_ipv6_network_is_one_address(void **state)
{
    (void)state;
    guess(50, "root", "2001:db8::1");
    assert_false(passes_at_once(SIGN_IN_SIGNED, "root", "2001:db8::2"));
    assert_true(passes_at_once(SIGN_IN_SIGNED, "root", "2001:db8:0:1::1"));
    guess(50, "root", "::ffff:192.0.2.1");
    assert_true(passes_at_once(SIGN_IN_SIGNED, "root", "::ffff:192.0.2.2"));
}

/* The guesser never waits for a response, and mixes in other names to wipe out the count. */
static void a_flood_learns_little_and_logs_little(void **state)
{
    enum { SECONDS = 60, PER_SECOND = 2000 };
    unsigned seed = 1, answered = 0;
    char name[16];
    (void)state;
    for (unsigned i = 0; i < SECONDS * PER_SECOND; i++) {
        now_ns += SECOND / PER_SECOND;
        if (rand_r(&seed) % 4 == 0) {
            answered += !attempt(SIGN_IN_WRONG_SECRET, "root", GUESSER).is_withheld;
        } else {
            (void)snprintf(name, sizeof(name), "%d", rand_r(&seed));
            (void)attempt(SIGN_IN_UNKNOWN_KEY, name, GUESSER);
        }
    }
    assert_in_range(answered, SIGN_IN_FREE_FAILURES, SIGN_IN_FREE_FAILURES + SIGN_IN_BURST_MAX + SECONDS * 1000 / SIGN_IN_TURN_MS);
    assert_true(passes_at_once(SIGN_IN_PROVED, "root", "192.0.2.2"));
    assert_true(passes_at_once(SIGN_IN_PROVED, "neighbour", GUESSER));
    assert_in_range(reported, 20, 30);
    assert_true(attempt(SIGN_IN_WRONG_SECRET, "root", "192.0.2.3").is_reported);
    assert_int_equal(reported + skipped, SECONDS * PER_SECOND + 1);
}

static void a_flood_locks_nobody_out_behind_a_proxy_or_elsewhere(void **state)
{
    static const char *const proxies[] = { "127.0.0.1", "172.17.0.1", "::ffff:10.0.0.1", "fd00::1" };
    char name[16];
    (void)state;
    for (size_t proxy = 0; proxy < sizeof(proxies) / sizeof(proxies[0]); proxy++) {
        for (unsigned i = 0; i < 1000; i++) {
            (void)snprintf(name, sizeof(name), "%u", i);
            (void)attempt(SIGN_IN_UNKNOWN_KEY, name, proxies[proxy]);
            (void)attempt(SIGN_IN_WRONG_SECRET, "root", proxies[proxy]);
            assert_false(attempt(SIGN_IN_SIGNED, "root", proxies[proxy]).is_withheld);
        }
        assert_true(attempt(SIGN_IN_WRONG_SECRET, "root", proxies[proxy]).is_withheld);
    }
    guess(SIGN_IN_FREE_FAILURES + 5, "root", "192.0.2.2"); /* typing mistakes, while all places are taken */
    assert_false(attempt(SIGN_IN_PROVED, "root", "192.0.2.2").is_withheld);
}

static void bad_tokens_are_reported_but_never_wait(void **state)
{
    char address[32];
    (void)state;
    for (unsigned i = 0; i < 5000; i++) {
        (void)snprintf(address, sizeof(address), "192.0.2.%u", i % 250);
        assert_true(passes_at_once(SIGN_IN_BAD_TOKEN, "", address));
    }
    assert_int_equal(reported, 200);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_right_guess_waits_as_long_as_a_wrong_one, guard_open, guard_close),
        cmocka_unit_test_setup_teardown(the_rightful_user_is_spared, guard_open, guard_close),
        cmocka_unit_test_setup_teardown(one_ipv6_network_is_one_address, guard_open, guard_close),
        cmocka_unit_test_setup_teardown(a_flood_learns_little_and_logs_little, guard_open, guard_close),
        cmocka_unit_test_setup_teardown(a_flood_locks_nobody_out_behind_a_proxy_or_elsewhere, guard_open, guard_close),
        cmocka_unit_test_setup_teardown(bad_tokens_are_reported_but_never_wait, guard_open, guard_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
