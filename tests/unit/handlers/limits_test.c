/*
 * Goal: what quotas and rates do to requests that no client can see: what is read, asked, left behind, and how long it takes.
 * Method: the whole gateway with its watch, on virtual time.
 */
#include "gateway/request/access/limits_watch.h"
#include "tests/unit/handlers/s3_world.h"

#define MIB (1u << 20)
#define MS UINT64_C(1000000)

static uint8_t bytes[8 * MIB];

static void on_done(void *status)
{
    on_status(status, ERRC_OK);
}

static void setting_put(const char *name, struct enc *value)
{
    world_command(&(struct meta_command){ .type = META_CMD_SETTING_PUT, .setting_put = { slice_str(name), enc_slice(value) } });
    enc_free(value);
}

static void rounds(unsigned count)
{
    assert_true(turn_env_run(&world.env, NULL, NULL, count * LIMITS_ROUND_MS));
}

static int limits_open(void **state)
{
    struct enc level = ENC_INIT;
    enum errc status = ERRC_COUNT;
    (void)world_open(state);
    for (size_t i = 0; i < sizeof(bytes); i++) {
        bytes[i] = (uint8_t)(i * 31 + i / 4093);
    }
    enc_uint(&level, META_QUOTA_LEVEL);
    setting_put(META_SETTING_LEVEL, &level);
    limits_watch_start(world.gateway, &(struct limits_watch_config){ &world.env.executor.executor, { { 1 } }, NULL }, on_done, &status);
    world_wait(&status);
    expect("PUT", "/bucket", NULL, NULL, 200, NULL);
    return 0;
}

static int limits_close(void **state)
{
    enum errc status = ERRC_COUNT;
    limits_watch_stop(world.gateway, on_done, &status);
    world_wait(&status);
    return world_close(state);
}

/* ---- quotas ---- */

static void quota_put(uint64_t most_bytes, uint64_t most_objects)
{
    const struct meta_quota quota = { META_QUOTA_BUCKET, slice_str("bucket"), { most_bytes, most_objects }, { 0, 0 }, { 0, 0 } };
    world_command(&(struct meta_command){ .type = META_CMD_QUOTA_PUT, .quota_put = { quota, false } });
}

enum fate { STORED, REFUSED_UNREAD, REFUSED_AT_COMMIT };

static enum fate put(const char *target, size_t len)
{
    struct exchange x;
    call_bytes(&x, "PUT", target, NULL, slice_of(bytes, len));
    assert_true(x.status == 200 || enc_has(&x.out, "<Code>QuotaExceeded</Code>"));
    enum fate fate = x.status == 200 ? STORED : x.pieces_read == 0 ? REFUSED_UNREAD : REFUSED_AT_COMMIT;
    exchange_free(&x);
    return fate;
}

/* The target of its part 1; `number` points at that digit. */
static char *upload_begin(char target[128])
{
    struct exchange x;
    call(&x, "POST", "/bucket/parts?uploads", NULL, NULL);
    const char *id = memmem(x.out.data, x.out.len, "<UploadId>", 10);
    int len = snprintf(target, 128, "/bucket/parts?uploadId=%.32s&partNumber=1", id + 10);
    exchange_free(&x);
    return &target[len - 1];
}

static void what_the_commit_refuses_leaves_no_shard(void **state)
{
    (void)state;
    char part[128];
    (void)upload_begin(part);
    quota_put(1000, META_QUOTA_NONE); /* of which the gateway has not heard yet */
    assert_int_equal(put("/bucket/k", 3 * MIB), REFUSED_AT_COMMIT);
    assert_int_equal(put(part, 3 * MIB), REFUSED_AT_COMMIT);
    rounds(1);
    assert_int_equal(fake_node_shards(&world.node) + fake_node_open_shards(&world.node), 0);
}

static void only_what_cannot_fit_is_refused_unread(void **state)
{
    (void)state;
    quota_put(5 * MIB, META_QUOTA_NONE);
    rounds(2);
    assert_int_equal(put("/bucket/k", 5 * MIB + 1), REFUSED_UNREAD);
    assert_int_equal(put("/bucket/k", 4 * MIB), STORED);
    assert_int_equal(put("/bucket/other", MIB + 1), REFUSED_UNREAD);
    assert_int_equal(put("/bucket/k", 5 * MIB), STORED); /* in the place of the other */
    quota_put(MIB, META_QUOTA_NONE);
    assert_int_equal(put("/bucket/k", 5 * MIB), REFUSED_UNREAD);
    assert_int_equal(put("/bucket/k", 4 * MIB), STORED); /* beyond the limit, but less so */
    quota_put(META_QUOTA_NONE, 1);
    assert_int_equal(put("/bucket/other", MIB), REFUSED_UNREAD);
    assert_int_equal(put("/bucket/k", MIB), STORED);
}

static unsigned trips_before_body;

static void trips_note(void)
{
    trips_before_body = world.trips;
}

static void put_expect_trips(const char *target, const char *headers, unsigned questions)
{
    struct exchange x;
    unsigned trips = world.trips, asked = world.questions;
    world.body_before = trips_note;
    call_bytes(&x, "PUT", target, headers, slice_of(bytes, 2 * MIB));
    assert_int_equal(x.status, 200);
    assert_int_equal(trips_before_body - trips, 1);
    assert_int_equal(world.questions - asked, questions);
    exchange_free(&x);
}

/* The budget of round trips. */
static void an_upload_waits_for_the_metadata_once_before_its_body(void **state)
{
    (void)state;
    char part[128];
    (void)upload_begin(part);
    put_expect_trips("/bucket/plain", NULL, 1);
    quota_put(100 * MIB, META_QUOTA_NONE);
    rounds(2);
    put_expect_trips("/bucket/k", "x-amz-storage-class: STANDARD_IA\nIf-None-Match: *\n", 4); /* bucket, class, row, quotas */
    put_expect_trips(part, NULL, 4);                                                           /* bucket, upload, class, quotas */
    expect("PUT", "/bucket/k", "If-None-Match: *\n", "x", 412, "PreconditionFailed");
    expect("PUT", "/nothing/k", "If-None-Match: *\n", "x", 404, "NoSuchBucket");
}

static void versions_free_nothing_but_the_null_version(void **state)
{
    (void)state;
    quota_put(5 * MIB, META_QUOTA_NONE);
    rounds(2);
    assert_int_equal(put("/bucket/k", 3 * MIB), STORED);
    expect("PUT", "/bucket?versioning", NULL, "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>", 200, NULL);
    assert_int_equal(put("/bucket/k", 3 * MIB), REFUSED_UNREAD);
    assert_int_equal(put("/bucket/k", 1), STORED);
    expect("PUT", "/bucket?versioning", NULL, "<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>", 200, NULL);
    assert_int_equal(put("/bucket/k", 4 * MIB), STORED);
}

static void a_part_may_replace_itself(void **state)
{
    (void)state;
    char part[128];
    char *number = upload_begin(part);
    quota_put(5 * MIB, META_QUOTA_NONE);
    rounds(2);
    *number = '2';
    assert_int_equal(put(part, 4 * MIB), STORED);
    assert_int_equal(put(part, 5 * MIB), STORED);
    *number = '1';
    assert_int_equal(put(part, MIB), REFUSED_UNREAD);
}

static unsigned put_questions(size_t len)
{
    unsigned before = world.questions;
    assert_int_equal(put("/bucket/k", len), STORED);
    return world.questions - before;
}

static void nothing_is_asked_where_there_are_no_quotas(void **state)
{
    (void)state;
    assert_int_equal(put_questions(2 * MIB), 1);
    quota_put(5 * MIB, META_QUOTA_NONE);
    rounds(2);
    assert_int_equal(put_questions(2 * MIB), 2);
    assert_int_equal(put_questions(MIB - 1), 1);
}

/* ---- rates ---- */

static void rate_put(uint64_t requests, uint64_t in, uint64_t out)
{
    struct rate rate = { RATE_OF_KEY, slice_str(WORLD_ACCESS_KEY), slice_str("k"), { requests, in, out } };
    struct enc value = ENC_INIT;
    rate_list_encode(&value, &(struct rate_list){ 1, &rate });
    setting_put(RATES_SETTING, &value);
    rounds(2);
}

static void transfers_are_slowed_and_whole(void **state)
{
    (void)state;
    struct exchange x;
    rate_put(0, MIB, MIB / 2);
    uint64_t began_ns = world.env.now_ns;
    assert_int_equal(put("/bucket/k", 8 * MIB), STORED);
    assert_in_range(world.env.now_ns - began_ns, 7000 * MS, 7100 * MS);
    began_ns = world.env.now_ns;
    call(&x, "GET", "/bucket/k", NULL, NULL);
    assert_in_range(world.env.now_ns - began_ns, 15000 * MS, 15100 * MS);
    assert_true(slice_equal(enc_slice(&x.out), slice_of(bytes, 8 * MIB)));
    exchange_free(&x);
}

static void small_objects_are_paid_by_who_comes_next(void **state)
{
    (void)state;
    struct exchange x;
    char room[16];
    assert_int_equal(put("/bucket/k", 8192), STORED);
    rate_put(0, 0, 1024);
    expect("GET", "/bucket/k", NULL, NULL, 200, NULL);
    call(&x, "GET", "/bucket/k", NULL, NULL);
    assert_true(enc_has(&x.out, "<Code>SlowDown</Code>") && enc_has(&x.out, "this access key may download 1.0 KiB a second"));
    assert_string_equal(header_of(&x, "Retry-After", room, sizeof(room)), "6"); /* 8 s, but for one saved up and one of credit */
    exchange_free(&x);
    expect("HEAD", "/bucket/k", NULL, NULL, 200, NULL);
    rounds(6);
    expect("GET", "/bucket/k", NULL, NULL, 200, NULL);
}

/* The world's end asserts that no buffer, budget or timer is left. */
static void clients_leave_while_they_are_slowed(void **state)
{
    (void)state;
    struct exchange x;
    assert_int_equal(put("/bucket/k", 4 * MIB), STORED);
    rate_put(0, MIB / 4, MIB / 4);
    exchange_init(&x, "GET", "/bucket/k", NULL, SLICE_EMPTY);
    exchange_sign(&x);
    x.leaves_reading = true;
    exchange_run(&x);
    assert_true(x.aborted);
    exchange_free(&x);
    exchange_init(&x, "PUT", "/bucket/other", NULL, slice_of(bytes, 4 * MIB));
    exchange_sign(&x);
    x.vanishes = true;
    exchange_run(&x);
    assert_int_equal(world.last_status, 0);
    exchange_free(&x);
}

/* Returns how many of 300 requests in one round are served. */
static unsigned burst(void)
{
    unsigned served = 0;
    for (unsigned i = 0; i < 300; i++) {
        struct exchange x;
        call(&x, "HEAD", "/bucket", NULL, NULL);
        served += world.last_status == 200 ? 1 : 0;
        exchange_free(&x);
    }
    rounds(1);
    return served;
}

/* The gateway with the id 02... and this number wants just what this one does. */
static void wants_mirror(unsigned number)
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str("rate-wants/01000000000000000000000000000000") };
    struct enc question = ENC_INIT;
    struct enc answer = ENC_INIT;
    struct enc wants = ENC_INIT;
    struct meta_setting_reply reply;
    meta_query_encode(&question, &query);
    assert_int_equal(machine_query(world.machine, enc_slice(&question), false, &answer, NULL), ERRC_OK);
    assert_int_equal(meta_setting_reply_decode(enc_slice(&answer), NULL, &reply), ERRC_OK);
    enc_raw(&wants, reply.value.data, reply.value.len);
    char name[64];
    (void)snprintf(name, sizeof(name), "rate-wants/02%030x", number);
    setting_put(name, &wants);
    enc_free(&question);
    enc_free(&answer);
}

static const struct rpc_channel_vt *current_voter;

/* A mock of a voter of level 10. */
static void older_voter_call(struct rpc_channel *channel, struct rpc_call *call)
{
    struct meta_query query;
    if (call->method == RPC_META_QUERY && meta_query_decode(call->head, NULL, &query) == ERRC_OK && query.type == META_QRY_SETTINGS) {
        rpc_call_finish(call, ERRC_FORMAT);
    } else {
        current_voter->call(channel, call);
    }
}

static void a_rate_is_shared_among_1024_gateways(void **state)
{
    (void)state;
    rate_put(UINT64_C(1024) * 100, 0, 0);
    (void)burst();
    for (unsigned other = 1; other < 1024; other++) {
        wants_mirror(other);
    }
    (void)burst();
    assert_in_range(burst(), 95, 110);
    const uint64_t index = world.index;
    rounds(8);
    assert_int_equal(world.index - index, 1); /* so many exchange their wants less often */
}

static void a_rate_is_shared_after_a_thousand_sessions(void **state)
{
    static const struct rpc_channel_vt older_voter = { older_voter_call };
    (void)state;
    current_voter = world.channel.vt;
    world.channel.vt = &older_voter;
    for (unsigned i = 0; i <= SESSIONS_PAGE_ROWS; i++) {
        world_command(&(struct meta_command){ .type = META_CMD_SESSION_OPEN, .session_open.node = { { i < SESSIONS_PAGE_ROWS ? 3 : 2 } } });
    }
    rate_put(100, 0, 0);
    for (unsigned round = 0; round < 6; round++) {
        (void)burst();
        wants_mirror(0);
    }
    assert_in_range(burst(), 40, 60);
}

static void wants_are_told_only_while_there_are_some(void **state)
{
    (void)state;
    rate_put(100, 0, 0);
    uint64_t index = world.index;
    rounds(5);
    assert_int_equal(world.index, index);
    expect("HEAD", "/bucket", NULL, NULL, 200, NULL);
    rounds(12);
    assert_in_range(world.index - index, 2, 11);
    index = world.index;
    rounds(5);
    assert_int_equal(world.index, index);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, limits_open, limits_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(what_the_commit_refuses_leaves_no_shard),    TEST(only_what_cannot_fit_is_refused_unread),
        TEST(versions_free_nothing_but_the_null_version), TEST(a_part_may_replace_itself),
        TEST(nothing_is_asked_where_there_are_no_quotas), TEST(transfers_are_slowed_and_whole),
        TEST(small_objects_are_paid_by_who_comes_next),   TEST(clients_leave_while_they_are_slowed),
        TEST(wants_are_told_only_while_there_are_some),   TEST(an_upload_waits_for_the_metadata_once_before_its_body),
        TEST(a_rate_is_shared_after_a_thousand_sessions), TEST(a_rate_is_shared_among_1024_gateways),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
