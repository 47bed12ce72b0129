/* Goal: series of tenants are bounded, are those of the largest, and an account counts all its buckets. Method: more than are shown. */
#include "gateway/s3/metric_text.h"
#include "server/metrics/usage_tally.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define BUCKETS 5000
#define ACCOUNTS 1250
#define STRIDE 1237 /* no factor of BUCKETS: each comes once, in no order */

static unsigned count_of(const struct enc *text, const char *words)
{
    unsigned count = 0;
    for (const char *at = (const char *)text->data; (at = strstr(at, words)) != NULL; at++) {
        count++;
    }
    return count;
}

/* Bucket n has n bytes and one object, and belongs to account n % ACCOUNTS. */
static void the_largest_are_shown(void **state)
{
    struct usage_tally tally = { 0 };
    struct enc text = ENC_INIT;
    (void)state;
    for (unsigned i = 0; i < BUCKETS; i++) {
        char name[16], owner[16];
        unsigned n = i * STRIDE % BUCKETS;
        (void)snprintf(name, sizeof(name), "b%u", n);
        (void)snprintf(owner, sizeof(owner), "a%u", n % ACCOUNTS);
        usage_tally_add(&tally, &(struct meta_bucket){ .name = slice_str(name), .owner = slice_str(owner), .bytes = n, .objects = 1 });
    }
    usage_tally_write(&tally, NULL, &text);
    enc_u8(&text, '\0');
    assert_int_equal(count_of(&text, "\ncairn_bucket_bytes{"), USAGE_TALLY_SHOWN_MAX);
    assert_int_equal(count_of(&text, "\ncairn_account_bytes{"), USAGE_TALLY_SHOWN_MAX);
    assert_int_equal(count_of(&text, "\ncairn_bucket_bytes{account=\"a250\",bucket=\"b4000\"} 4000\n"), 1);
    assert_int_equal(count_of(&text, "\"b3999\""), 0);
    assert_int_equal(count_of(&text, "\ncairn_account_bytes{account=\"a250\"} 8500\n"), 1); /* 250 + 1500 + 2750 + 4000 */
    assert_int_equal(count_of(&text, "\ncairn_account_buckets{account=\"a250\"} 4\n"), 1);
    assert_int_equal(count_of(&text, "{account=\"a249\"}"), 0);
    enc_free(&text);
    usage_tally_done(&tally);
}

static void a_label_is_always_utf8(void **state)
{
    struct enc text = ENC_INIT;
    (void)state;
    metric_text_label(&text, slice_str("/mnt/\xc3\xa4\"\\\n"));
    metric_text_label(&text, slice_str("/mnt/\xe4"));
    enc_u8(&text, '\0');
    assert_string_equal((const char *)text.data, "/mnt/\xc3\xa4\\\"\\\\\\n/mnt/?");
    enc_free(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(the_largest_are_shown), cmocka_unit_test(a_label_is_always_utf8) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
