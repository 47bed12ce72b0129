/*
 * Goal: shared memory has a share for each account and a deadline, and batches keep to the request rate.
 * Method: the pools alone with random holds, and the whole gateway on virtual time.
 */
#include "common/base/base64.h"
#include "gateway/request/access/request_rate.h"
#include "gateway/request/gateway_state.h"
#include "gateway/request/request_memory.h"
#include "tests/unit/handlers/s3_world.h"

#define MS              UINT64_C(1000000)
#define ACCOUNTS        4
#define HOLDS           24
#define TAR_BLOCK_BYTES 512

static const char *const accounts[ACCOUNTS] = { "111111111111", "222222222222", "333333333333", "" };

static bool grow(enum memory_pool_kind kind, struct memory_hold *hold, unsigned account, uint64_t bytes)
{
    return memory_hold_grow(world.gateway->memory, kind, hold, slice_str(accounts[account]), bytes, world.env.now_ns);
}

/* ---- the pools ---- */

static void random_holds_try(enum memory_pool_kind kind)
{
    const struct memory_pool_limits limits = memory_pool_limits(kind);
    struct memory_hold holds[HOLDS] = { { .account = NULL } };
    uint64_t sizes[HOLDS] = { 0 };
    for (unsigned round = 0; round < 3000; round++) {
        uint32_t random[2];
        env_random(&world.env.env, random, sizeof(random));
        const unsigned at = random[0] % HOLDS;
        const uint64_t wanted_bytes = sizes[at] + random[1] % (limits.bytes / 8);
        if (random[0] / HOLDS % 4 == 0) {
            memory_hold_release(&holds[at]);
            sizes[at] = 0;
        } else if (grow(kind, &holds[at], at % ACCOUNTS, wanted_bytes)) {
            sizes[at] = wanted_bytes;
        }
        uint64_t all_bytes = 0;
        for (unsigned i = 0; i < HOLDS; i++) {
            all_bytes += sizes[i] > limits.exempt_bytes ? sizes[i] : 0;
        }
        assert_true(all_bytes <= limits.bytes + limits.oversize_bytes);
        struct memory_hold newcomer = { .account = NULL };
        assert_true(memory_hold_grow(world.gateway->memory, kind, &newcomer, slice_str("999999999999"), limits.bytes >> (ACCOUNTS + 2), 0));
        memory_hold_release(&newcomer);
    }
    for (unsigned i = 0; i < HOLDS; i++) {
        memory_hold_release(&holds[i]);
    }
}

static void every_pool_is_bounded_and_has_room_for_another_account(void **state)
{
    (void)state;
    for (enum memory_pool_kind kind = 0; kind < POOL_KINDS; kind++) {
        random_holds_try(kind);
    }
}

static void every_pool_ends_old_holds_only_for_another_account(void **state)
{
    (void)state;
    for (enum memory_pool_kind kind = 0; kind < POOL_KINDS; kind++) {
        const struct memory_pool_limits limits = memory_pool_limits(kind);
        struct memory_hold old = { .account = NULL }, oversized = { .account = NULL }, refused = { .account = NULL };
        assert_true(grow(kind, &old, 0, limits.bytes / 2));
        assert_true(grow(kind, &oversized, 0, limits.oversize_bytes));
        assert_false(grow(kind, &refused, 1, limits.bytes / 2));
        assert_false(atomic_load(&old.is_overdue));

        world.env.now_ns += limits.deadline_ms * MS;
        assert_false(grow(kind, &refused, 0, limits.bytes / 8));
        assert_false(grow(kind, &refused, 1, limits.bytes));
        assert_false(atomic_load(&old.is_overdue));
        assert_false(grow(kind, &refused, 1, limits.bytes / 2));
        assert_true(atomic_load(&old.is_overdue));

        memory_hold_release(&old);
        memory_hold_release(&oversized);
        assert_true(grow(kind, &refused, 1, limits.bytes / 2));
        memory_hold_release(&refused);
    }
}

/* ---- requests ---- */

static void rate_set(uint64_t requests_per_second)
{
    struct rate_list list = { .count = 0 };
    struct enc setting = ENC_INIT;
    const struct rate rate = { RATE_OF_ACCOUNT, slice_str(ACCOUNT_ROOT), slice_str(ACCOUNT_ROOT_NAME), { requests_per_second, 0, 0 } };
    assert_int_equal(rate_list_put(&list, &rate), ERRC_OK);
    rate_list_encode(&setting, &list);
    assert_int_equal(rate_meters_set(world.gateway->rates, enc_slice(&setting), world.env.now_ns), ERRC_OK);
    enc_free(&setting);
    rate_list_free(&list);
}

static void exchange_begin(struct exchange *x, const char *method, const char *target, const char *headers, struct slice body)
{
    exchange_init(x, method, target, headers, body);
    exchange_sign(x);
    world.handler.on_request(world.handler.data, &x->http);
}

static bool ends_within(struct exchange *x, uint64_t limit_ms)
{
    return turn_env_run(&world.env, exchange_over, x, limit_ms);
}

/* The request is slow enough to outlive the deadline, and ends only when another account needs the pool. */
static void deadline_check(struct exchange *x, enum memory_pool_kind kind)
{
    const struct memory_pool_limits limits = memory_pool_limits(kind);
    struct memory_hold other = { .account = NULL };
    assert_false(ends_within(x, limits.deadline_ms + 10000));
    assert_false(grow(kind, &other, 1, limits.bytes / 2));
    assert_true(ends_within(x, 5000));
    assert_true(grow(kind, &other, 1, limits.bytes / 2));
    memory_hold_release(&other);
}

static void tar_entry_add(struct enc *tar, unsigned number)
{
    char head[TAR_BLOCK_BYTES] = { 0 };
    unsigned sum = 0;
    (void)snprintf(head, 100, "key-%u", number);
    (void)snprintf(head + 100, sizeof(head) - 100, "%07o", 0644);
    (void)snprintf(head + 124, sizeof(head) - 124, "%011o", 0);
    memset(head + 148, ' ', 8);
    head[156] = '0';
    (void)snprintf(head + 257, sizeof(head) - 257, "ustar  ");
    for (size_t i = 0; i < sizeof(head); i++) {
        sum += (uint8_t)head[i];
    }
    (void)snprintf(head + 148, sizeof(head) - 148, "%06o", sum);
    enc_raw(tar, head, sizeof(head));
}

static void a_slow_upload_of_an_archive_gives_way(void **state)
{
    (void)state;
    static const uint8_t end[2 * TAR_BLOCK_BYTES];
    struct enc tar = ENC_INIT;
    struct exchange x;
    for (unsigned number = 0; number < 400; number++) {
        tar_entry_add(&tar, number);
    }
    enc_raw(&tar, end, sizeof(end));
    world.gateway->config.answers_as_minio = true;
    expect("PUT", "/bucket", NULL, NULL, 200, NULL);
    rate_set(1);
    exchange_begin(&x, "PUT", "/bucket/all.tar", "x-amz-meta-snowball-auto-extract: true\n", enc_slice(&tar));
    deadline_check(&x, POOL_SNOWBALLS);
    assert_int_equal(x.status, 503);
    assert_true(enc_has(&x.out, MEMORY_OVERDUE_TEXT));
    exchange_free(&x);
    enc_free(&tar);
}

static void a_slow_download_of_a_selection_gives_way(void **state)
{
    (void)state;
    struct enc form = ENC_INIT;
    struct exchange x;
    for (unsigned number = 0; number < 1000; number++) {
        enc_format(&form, "%sname=%0500u", number > 0 ? "&" : "", number);
    }
    expect("PUT", "/bucket", NULL, NULL, 200, NULL);
    rate_set(1);
    exchange_begin(&x, "POST", "/bucket?cairn-archive", NULL, enc_slice(&form));
    deadline_check(&x, POOL_SELECTIONS);
    assert_true(x.aborted);
    exchange_free(&x);
    enc_free(&form);
}

static void a_delete_waits_briefly_and_the_next_requests_pay_the_rest(void **state)
{
    (void)state;
    struct enc body = ENC_INIT;
    struct exchange x;
    enc_format(&body, "<Delete>");
    for (unsigned number = 0; number < 100; number++) {
        enc_format(&body, "<Object><Key>%u</Key></Object>", number);
    }
    enc_format(&body, "</Delete>");
    uint8_t hash[SHA256_BYTES];
    char hash_text[2 * SHA256_BYTES], header[128];
    sha256_once(body.data, body.len, hash);
    (void)base64_encode(hash, sizeof(hash), hash_text);
    (void)snprintf(header, sizeof(header), "x-amz-checksum-sha256: %s\n", hash_text);
    expect("PUT", "/bucket", NULL, NULL, 200, NULL);
    rate_set(1);
    const uint64_t began_ns = world.env.now_ns;
    exchange_begin(&x, "POST", "/bucket?delete", header, enc_slice(&body));
    assert_false(ends_within(&x, RATE_BATCH_WAIT_MS_MAX - 1000));
    assert_true(ends_within(&x, 2000));
    assert_true(x.status == 200 && enc_has(&x.out, "<Key>99</Key>") && !enc_has(&x.out, "<Error>"));
    exchange_free(&x);
    enc_free(&body);

    world.env.now_ns = began_ns + 90500 * MS;
    call(&x, "HEAD", "/bucket", NULL, NULL);
    assert_int_equal(x.status, 503);
    assert_string_equal(header_of(&x, "Retry-After", header, sizeof(header)), "10");
    exchange_free(&x);
    world.env.now_ns = began_ns + 101000 * MS;
    expect("HEAD", "/bucket", NULL, NULL, 200, NULL);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, world_open, world_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(every_pool_is_bounded_and_has_room_for_another_account),
        TEST(every_pool_ends_old_holds_only_for_another_account),
        TEST(a_slow_upload_of_an_archive_gives_way),
        TEST(a_slow_download_of_a_selection_gives_way),
        TEST(a_delete_waits_briefly_and_the_next_requests_pay_the_rest),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
