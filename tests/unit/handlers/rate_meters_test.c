/* Goal: a rate holds, for its holder alone, at one gateway and at several. Method: virtual time, clients that ask evenly. */
#include "gateway/request/access/rate_meters.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MS UINT64_C(1000000)
#define GATEWAYS 3
#define THREADS 4
#define ANN ((struct rate_caller){ slice_str("111"), slice_str("ANN") })
#define ANN_ELSE ((struct rate_caller){ slice_str("111"), slice_str("ANN2") })
#define BOB ((struct rate_caller){ slice_str("222"), slice_str("BOB") })

static struct rate_meters *gateways[GATEWAYS];
static struct rate_list list;
static uint64_t now_ns;

static int fresh(void **state)
{
    (void)state;
    now_ns = 5000 * MS;
    for (unsigned i = 0; i < GATEWAYS; i++) {
        gateways[i] = rate_meters_create();
    }
    return 0;
}

static int done(void **state)
{
    (void)state;
    rate_list_free(&list);
    for (unsigned i = 0; i < GATEWAYS; i++) {
        rate_meters_destroy(gateways[i]);
    }
    return 0;
}

static void set(uint8_t scope, const char *id, uint64_t requests, uint64_t in, uint64_t out)
{
    struct enc setting = ENC_INIT;
    assert_int_equal(rate_list_put(&list, &(struct rate){ scope, slice_str(id), slice_str(id), { requests, in, out } }), ERRC_OK);
    rate_list_encode(&setting, &list);
    for (unsigned i = 0; i < GATEWAYS; i++) {
        assert_int_equal(rate_meters_set(gateways[i], enc_slice(&setting), now_ns), ERRC_OK);
    }
    enc_free(&setting);
}

static struct rate_verdict ask(unsigned gateway, struct rate_caller caller)
{
    return rate_meters_begin(gateways[gateway], caller, RATE_REQUESTS, 1, now_ns);
}

static unsigned burst(struct rate_caller caller, unsigned count)
{
    unsigned passed = 0;
    for (unsigned i = 0; i < count; i++) {
        passed += !ask(0, caller).refused;
    }
    return passed;
}

/* ---- the list ---- */

static void the_setting_keeps_its_bytes(void **state)
{
    (void)state;
    static const uint8_t golden[] = { 1, 2, 1, 1, '1', 1, '1', 0, 0x80, 0x08, 0, 2, 1, 'K', 1, 'K', 5, 0, 0 };
    struct enc setting = ENC_INIT;
    struct rate_list read;
    set(RATE_OF_KEY, "K", 5, 0, 0);
    set(RATE_OF_ACCOUNT, "1", 0, 1024, 0);
    rate_list_encode(&setting, &list);
    assert_true(slice_equal(enc_slice(&setting), slice_of(golden, sizeof(golden))));
    for (size_t len = 1; len <= sizeof(golden); len++) {
        assert_int_equal(rate_list_decode(slice_of(golden, len), &read), len < sizeof(golden) ? ERRC_CORRUPT : ERRC_OK);
        assert_int_equal(read.count, len < sizeof(golden) ? 0 : 2);
        rate_list_free(&read);
    }
    setting.data[2] = RATE_OF_KEY;
    setting.data[4] = 'Z'; /* out of order */
    assert_int_equal(rate_meters_set(gateways[0], enc_slice(&setting), now_ns), ERRC_CORRUPT);
    setting.data[0] = 2;
    assert_int_equal(rate_meters_set(gateways[0], enc_slice(&setting), now_ns), ERRC_FORMAT);
    assert_int_equal(burst((struct rate_caller){ SLICE_EMPTY, slice_str("K") }, 9), 5); /* what was there holds */
    enc_free(&setting);
}

static void the_list_is_bounded(void **state)
{
    (void)state;
    static uint32_t ids[RATES_MAX + 1];
    for (uint32_t i = 0; i <= RATES_MAX; i++) {
        ids[i] = i;
        const struct rate rate = { RATE_OF_KEY, slice_of(&ids[i], 4), SLICE_EMPTY, { 1, 0, 0 } };
        assert_int_equal(rate_list_put(&list, &rate), i < RATES_MAX ? ERRC_OK : ERRC_LIMIT);
    }
    assert_int_equal(rate_list_put(&list, &(struct rate){ RATE_OF_KEY, slice_of(&ids[7], 4), SLICE_EMPTY, { 2, 0, 0 } }), ERRC_OK);
    assert_int_equal(rate_list_find(&list, RATE_OF_KEY, slice_of(&ids[7], 4))->per_second[RATE_REQUESTS], 2);
}

/* ---- one gateway ---- */

static void requests_of_a_second_may_come_at_once(void **state)
{
    (void)state;
    assert_false(rate_meters_any(gateways[0]));
    set(RATE_OF_ACCOUNT, "111", 10, 0, 0);
    now_ns += 60000 * MS; /* nothing more is saved up */
    assert_int_equal(burst(ANN, 6) + burst(ANN_ELSE, 100), 10);
    assert_int_equal(burst(BOB, 100), 100);
    const struct rate_verdict refusal = ask(0, ANN);
    assert_in_range(refusal.wait_ns, 100 * MS, 101 * MS);
    now_ns += refusal.wait_ns; /* refusals have cost nothing */
    assert_int_equal(burst(ANN, 100), 1);
    set(RATE_OF_KEY, "BOB", 1, 0, 0);
    assert_int_equal(burst(ANN, 100), 0); /* another's rate does not fill his meter */
    set(RATE_OF_ACCOUNT, "111", 0, 0, 0);
    assert_int_equal(burst(ANN, 100), 100);
    set(RATE_OF_KEY, "BOB", 0, 0, 0);
    assert_false(rate_meters_any(gateways[0]));
}

static void a_key_that_is_refused_takes_nothing_from_its_account(void **state)
{
    (void)state;
    set(RATE_OF_ACCOUNT, "111", 10, 0, 0);
    set(RATE_OF_KEY, "ANN", 3, 0, 0);
    assert_int_equal(burst(ANN, 100), 3);
    assert_int_equal(ask(0, ANN).scope, RATE_OF_KEY);
    assert_int_equal(burst(ANN_ELSE, 100), 7);
    assert_int_equal(ask(0, ANN_ELSE).scope, RATE_OF_ACCOUNT);
}

static void a_transfer_takes_its_time(void **state)
{
    (void)state;
    set(RATE_OF_ACCOUNT, "111", 0, 0, 1000000);
    uint64_t began_ns = now_ns;
    uint64_t left = 11000000 - rate_meters_begin(gateways[0], ANN, RATE_BYTES_OUT, 11000000, now_ns).amount;
    while (left > 0) {
        const struct rate_verdict lot = rate_meters_buy(gateways[0], ANN, RATE_BYTES_OUT, left, now_ns);
        assert_in_range(lot.amount, 1, 1000000 / RATE_LOTS_PER_SECOND);
        left -= lot.amount;
        now_ns += lot.wait_ns;
    }
    assert_in_range(now_ns - began_ns, 10000 * MS, 10001 * MS);
    assert_int_equal(rate_meters_buy(gateways[0], ANN, RATE_BYTES_IN, 5, now_ns).amount, 0);
}

static void slowed_transfers_are_few(void **state)
{
    (void)state;
    unsigned begun = 0;
    set(RATE_OF_ACCOUNT, "111", 0, 1000000, 0);
    while (begun < 1000 && !rate_meters_begin(gateways[0], ANN, RATE_BYTES_IN, 1u << 30, now_ns).refused) {
        begun++;
    }
    assert_int_equal(begun, 2 * RATE_LOTS_PER_SECOND + 1);
    rate_meters_return(gateways[0], ANN, RATE_BYTES_IN, 1000000 / RATE_LOTS_PER_SECOND);
    assert_false(rate_meters_begin(gateways[0], ANN, RATE_BYTES_IN, 1u << 30, now_ns).refused);
    set(RATE_OF_ACCOUNT, "111", 0, 1024, 0); /* the debt of the higher rate is not paid by the lower one */
    assert_in_range(rate_meters_begin(gateways[0], ANN, RATE_BYTES_IN, 1, now_ns).wait_ns, 1, 60 * MS);
}

/* ---- several ---- */

static void round_end(void)
{
    struct enc wants[GATEWAYS] = { ENC_INIT };
    for (unsigned i = 0; i < GATEWAYS; i++) {
        rate_meters_wants(gateways[i], now_ns, &wants[i]);
    }
    for (unsigned i = 0; i < GATEWAYS; i++) {
        const struct slice others[] = { enc_slice(&wants[(i + 1) % GATEWAYS]), enc_slice(&wants[(i + 2) % GATEWAYS]),
                                        slice_str("\1\77junk") };
        rate_meters_share(gateways[i], others, 3, now_ns);
    }
    for (unsigned i = 0; i < GATEWAYS; i++) {
        enc_free(&wants[i]);
    }
}

/* So many a second are asked for at each; so many pass in each of ten seconds, after it has settled. */
static void load(const unsigned asked[GATEWAYS], const unsigned wanted[GATEWAYS])
{
    unsigned passed[GATEWAYS] = { 0 };
    for (unsigned ms = 0; ms < 20000; ms++) {
        now_ns += MS;
        for (unsigned i = 0; i < GATEWAYS; i++) {
            bool asks = (ms + 1) * asked[i] / 1000 > ms * asked[i] / 1000;
            passed[i] += asks && !ask(i, ANN).refused && ms >= 10000;
        }
        if (ms % 1000 == 999) {
            round_end();
        }
    }
    for (unsigned i = 0; i < GATEWAYS; i++) {
        assert_in_range(passed[i] + 20, 10 * wanted[i], 10 * wanted[i] + 40);
    }
}

static void gateways_share_a_rate_as_it_is_asked_for(void **state)
{
    (void)state;
    set(RATE_OF_ACCOUNT, "000", 5, 0, 0);
    set(RATE_OF_ACCOUNT, "111", 120, 0, 0);
    load((unsigned[]){ 500, 0, 0 }, (unsigned[]){ 120, 0, 0 });
    load((unsigned[]){ 500, 300, 1000 }, (unsigned[]){ 40, 40, 40 });
    load((unsigned[]){ 500, 20, 500 }, (unsigned[]){ 50, 20, 50 });
    load((unsigned[]){ 10, 80, 20 }, (unsigned[]){ 10, 80, 20 });
    load((unsigned[]){ 0, 0, 500 }, (unsigned[]){ 0, 0, 120 });
    load((unsigned[]){ 0, 0, 0 }, (unsigned[]){ 0, 0, 0 });
    struct enc wants = ENC_INIT;
    rate_meters_wants(gateways[2], now_ns + 1000 * MS, &wants);
    assert_int_equal(wants.len, 0); /* nothing is told while nobody asks */
}

static void *hammer(void *passed)
{
    *(unsigned *)passed = burst(ANN, 5000);
    return NULL;
}

static void loops_share_a_meter(void **state)
{
    (void)state;
    pthread_t threads[THREADS];
    unsigned passed[THREADS], all = 0;
    struct enc text = ENC_INIT;
    set(RATE_OF_ACCOUNT, "111", 7000, 0, 0);
    for (unsigned i = 0; i < THREADS; i++) {
        assert_int_equal(pthread_create(&threads[i], NULL, hammer, &passed[i]), 0);
    }
    for (unsigned i = 1; i < 200; i++) {
        set(RATE_OF_KEY, "a\"b", i, 0, 0);
        rate_meters_write(gateways[0], &text);
        round_end();
    }
    for (unsigned i = 0; i < THREADS; i++) {
        assert_int_equal(pthread_join(threads[i], NULL), 0);
        all += passed[i];
    }
    assert_int_equal(all, 7000);
    enc_reset(&text);
    rate_meters_write(gateways[0], &text);
    enc_u8(&text, 0);
    assert_non_null(strstr((char *)text.data, "cairn_rate_refused_total{scope=\"account\",name=\"111\",kind=\"requests\"} 13000\n"));
    assert_non_null(strstr((char *)text.data, "cairn_rate_limit{scope=\"key\",name=\"a\\\"b\",kind=\"requests\"} 199\n"));
    enc_free(&text);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, fresh, done)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_setting_keeps_its_bytes), TEST(the_list_is_bounded), TEST(requests_of_a_second_may_come_at_once),
        TEST(a_key_that_is_refused_takes_nothing_from_its_account), TEST(a_transfer_takes_its_time), TEST(slowed_transfers_are_few),
        TEST(gateways_share_a_rate_as_it_is_asked_for), TEST(loops_share_a_meter),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
