/*
 * Goal: a gateway that has not heard the transforms for a lease hands out no stored byte by what it knew.
 * Method: the whole gateway on virtual time, without its watch, which in a real process mostly wins the race. Functions are all busy.
 */
#include "gateway/request/gateway_state.h"
#include "gateway/transform/transform_caller.h"
#include "tests/unit/handlers/s3_world.h"

static struct transform_call *none_begins(struct transform_caller *caller, const struct transform_order *order)
{
    (void)caller;
    (void)order;
    return NULL;
}

static struct transform_caller busy = { .begin = none_begins };

static int view_open(void **state)
{
    (void)world_open(state);
    world.gateway->config.transform_caller = &busy;
    transform_view_init(&world.gateway->transforms, true);
    expect("PUT", "/bucket", NULL, NULL, 200, NULL);
    expect("PUT", "/bucket/key", NULL, "stored", 200, NULL);
    return 0;
}

static void setting_put(struct slice value)
{
    world_command(&(struct meta_command){ .type = META_CMD_SETTING_PUT, .setting_put = { slice_str(TRANSFORMS_SETTING), value } });
}

static void bucket_bind(bool is_bound)
{
    struct transform transform = { slice_str("f"), SLICE_EMPTY, slice_str("box"), 1, 1, 100, 100, SLICE_EMPTY };
    struct transform_path path = { slice_str("bucket"), SLICE_EMPTY, slice_str("f"), SLICE_EMPTY };
    struct enc value = ENC_INIT;
    transform_list_encode(&value, &(struct transform_list){ 1, is_bound, &transform, &path });
    setting_put(enc_slice(&value));
    enc_free(&value);
}

static void lease_pass(void)
{
    assert_true(turn_env_run(&world.env, NULL, NULL, TRANSFORM_LEASE_MS));
}

static void the_first_read_asks(void **state)
{
    struct exchange x;
    char room[16];
    (void)state;
    bucket_bind(true);
    call(&x, "GET", "/bucket/key", NULL, NULL);
    assert_int_equal(x.status, 503);
    assert_string_equal(header_of(&x, "Retry-After", room, sizeof(room)), "1");
    exchange_free(&x);
}

static void each_way_asks_after_the_lease_and_not_before(void **state)
{
    static const struct { const char *method, *target, *headers; unsigned status; } ways[] = {
        { "GET", "/bucket/key", NULL, 503 },
        { "HEAD", "/bucket/key", NULL, 501 },
        { "PUT", "/bucket/copy", "x-amz-copy-source: /bucket/key\n", 403 },
        { "PUT", "/bucket/moved?renameObject", "x-amz-rename-source: /bucket/key\n", 403 },
    };
    (void)state;
    for (size_t i = 0; i < sizeof(ways) / sizeof(ways[0]); i++) {
        bucket_bind(false);
        lease_pass();
        expect("GET", "/bucket/key", NULL, NULL, 200, "stored");
        bucket_bind(true);
        expect("GET", "/bucket/key", NULL, NULL, 200, "stored");
        lease_pass();
        expect(ways[i].method, ways[i].target, ways[i].headers, NULL, ways[i].status, NULL);
    }
}

static void a_late_answer_does_not_bring_back_an_older_list(void **state)
{
    (void)state;
    uint64_t before_ns = env_now_ns(&world.env.env);
    bucket_bind(true);
    lease_pass();
    expect("GET", "/bucket/key", NULL, NULL, 503, "SlowDown");
    assert_int_equal(gateway_transforms_set(world.gateway, SLICE_EMPTY, before_ns), ERRC_OK);
    assert_true(atomic_load(&world.gateway->transforms.has_paths));
}

static void a_list_that_cannot_be_read_stops_reads(void **state)
{
    (void)state;
    setting_put(slice_str("\x02 of a later release"));
    expect("GET", "/bucket/key", NULL, NULL, 500, "The list of transforms cannot be read.");
    expect("PUT", "/bucket/other", NULL, "x", 200, NULL);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, view_open, world_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_first_read_asks), TEST(each_way_asks_after_the_lease_and_not_before),
        TEST(a_late_answer_does_not_bring_back_an_older_list), TEST(a_list_that_cannot_be_read_stops_reads),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
