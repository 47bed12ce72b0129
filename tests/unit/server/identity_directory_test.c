/*
 * What a gateway knows of users while they change: when it looks, whom it believes, and how often it asks. Virtual time; the real state
 * machine with its index, without, and as a voter of level 8.
 */
#include "features/identity/store/users_directory.h"
#include "features/identity/store/users_read.h"
#include "tests/lib/identity_voter.h"
#include "tests/lib/turn_env.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static enum identity_voter_age age;
static struct identity_voter service;
static unsigned changes; /* so many answers have a change behind them */
static struct turn_env env;
static struct credentials credentials = { .access_key = "ROOT", .secret_key = "root-secret", .cluster_secret = { 1, 2, 3 } };
static struct metadata_client meta;
static struct principal *root;
static struct users_directory *directory;

static void user_put(bool disabled)
{
    const struct identity ann = {
        .kind = IDENTITY_USER, .name = slice_str("ann"), .id = slice_str("AIDA"), .account = slice_str("123456789012"),
        .owns_account = true, .disabled = disabled, .key_count = 1,
        .keys = { { .access_key = slice_str("KEY-ANN"), .secret_key = slice_str("secret") } },
    };
    identity_voter_put(&service, &ann);
}

static void other_put(void)
{
    identity_voter_put(&service, &(struct identity){ .kind = IDENTITY_GROUP, .name = slice_str("other") });
}

static void on_answered(enum meta_query_type type)
{
    if (changes > 0 && type == META_QRY_IDENTITIES) {
        changes--;
        other_put();
    }
}

static int setup(void **state)
{
    uint8_t key[SEALED_BOX_KEY_BYTES];
    (void)state;
    identity_record_key(&credentials, key);
    identity_voter_open(&service, age, key);
    service.answered = on_answered;
    turn_env_init(&env);
    metadata_client_init(&meta, &service.channel, &env.env, 1000);
    root = principal_root(slice_str(ACCOUNT_ROOT), slice_str(ACCOUNT_ROOT_NAME));
    const struct users_directory_config config = { .env = &env.env, .executor = &env.executor.executor, .meta = &meta,
                                                      .credentials = &credentials, .root = root };
    directory = users_directory_start(&config);
    (void)turn_env_drain(&env);
    return 0;
}

static void on_stopped(void *data)
{
    (*(unsigned *)data)++;
}

static int teardown(void **state)
{
    unsigned stopped = 0;
    (void)state;
    users_directory_stop(directory, on_stopped, &stopped);
    (void)turn_env_drain(&env);
    assert_int_equal(stopped, 1);
    assert_int_equal(root->references, 1); /* nothing of any set is left */
    principal_unref(root);
    identity_voter_close(&service);
    metadata_client_done(&meta);
    turn_env_done(&env);
    return 0;
}

static bool never(void *data)
{
    (void)data;
    return false;
}

static void time_pass(uint64_t ms)
{
    uint64_t end_ns = env.now_ns + ms * 1000000;
    (void)turn_env_run(&env, never, NULL, ms);
    env.now_ns = env.now_ns > end_ns ? env.now_ns : end_ns;
}

/* NONE: it opens. SLOW_DOWN: that has to be read. */
static enum s3_error key_ask(const char *access_key)
{
    const struct auth_identities identities = users_directory_identities(directory);
    struct auth_identity identity = { .service = "s3" };
    if (!identities.find(identities.data, slice_str(access_key), &identity)) {
        return identity.refusal;
    }
    principal_unref(identity.principal);
    return S3_ERROR_NONE;
}

static bool is_known(const char *access_key)
{
    return key_ask(access_key) == S3_ERROR_NONE;
}

static void on_refreshed(void *data, enum errc status)
{
    *(enum errc *)data = status;
}

static bool is_answered(void *data)
{
    return *(enum errc *)data != ERRC_COUNT;
}

static enum errc refresh(void)
{
    enum errc status = ERRC_COUNT;
    users_directory_refresh(directory, on_refreshed, &status);
    assert_int_equal(status, ERRC_COUNT); /* not inside the call */
    assert_true(turn_env_run(&env, is_answered, &status, 10000));
    return status;
}

/* As a request does it. */
static enum s3_error key_read(const char *access_key)
{
    if (key_ask(access_key) == S3_ERROR_SLOW_DOWN) {
        assert_int_equal(refresh(), ERRC_OK);
    }
    return key_ask(access_key);
}

static void a_new_key_is_known_after_one_look(void **state)
{
    (void)state;
    assert_true(is_known("ROOT"));
    assert_false(is_known("KEY-ANN"));
    user_put(false);
    assert_false(is_known("KEY-ANN"));
    assert_int_equal(refresh(), ERRC_OK);
    assert_true(is_known("KEY-ANN"));
    const struct account_source accounts = users_directory_accounts(directory);
    struct principal *found;
    assert_true(accounts.find(accounts.data, ACCOUNT_BY_PRINCIPAL, slice_str("arn:aws:iam:::user/ann"), &found));
    assert_true(slice_equal_str(found->name, "ann"));
    principal_unref(found);
}

static void a_disabled_user_ends_within_a_second(void **state)
{
    (void)state;
    user_put(false);
    time_pass(1000);
    assert_int_equal(key_read("KEY-ANN"), S3_ERROR_NONE);
    user_put(true);
    time_pass(1000);
    assert_int_equal(key_read("KEY-ANN"), S3_ERROR_INVALID_ACCESS_KEY_ID);
}

static void a_key_in_use_expires_to_the_millisecond(void **state)
{
    (void)state;
    const uint64_t expires_ms = env_wall_ms(&env.env) + 2000;
    const struct identity ann = {
        .kind = IDENTITY_USER,
        .name = slice_str("ann"),
        .id = slice_str("AIDA"),
        .account = slice_str("123456789012"),
        .owns_account = true,
        .key_count = 1,
        .keys = { { .access_key = slice_str("KEY-ANN"), .secret_key = slice_str("secret"), .expires_ms = expires_ms } },
    };
    identity_voter_put(&service, &ann);
    time_pass(1000);
    assert_int_equal(key_read("KEY-ANN"), S3_ERROR_NONE);
    env.now_ns += (expires_ms - 1 - env_wall_ms(&env.env)) * 1000000; /* no read runs meanwhile */
    assert_int_equal(key_ask("KEY-ANN"), S3_ERROR_NONE);
    env.now_ns += 1000000;
    assert_int_equal(key_ask("KEY-ANN"), S3_ERROR_INVALID_ACCESS_KEY_ID);
}

/* What it knows counts for a second after the look that brought it, however long the metadata are silent. */
static void what_it_knows_grows_old(void **state)
{
    (void)state;
    assert_int_equal(refresh(), ERRC_OK);
    assert_true(users_directory_is_current(directory));
    service.fail = ERRC_UNAVAILABLE;
    time_pass(IDENTITY_DIRECTORY_LEASE_MS);
    assert_false(users_directory_is_current(directory));
    service.fail = ERRC_OK;
    assert_int_equal(refresh(), ERRC_OK);
    assert_true(users_directory_is_current(directory));
    time_pass(10000); /* it looks often enough */
    assert_true(users_directory_is_current(directory));
}

static void what_has_not_changed_is_not_read_again(void **state)
{
    (void)state;
    user_put(false);
    time_pass(1000);
    unsigned pages = service.pages_asked, revisions = service.finds_asked;
    time_pass(10000);
    assert_int_equal(service.pages_asked, pages);
    assert_in_range(service.finds_asked - revisions, 15, 21);
}

/* Whoever sends a key that nobody has, again and again, costs ten questions a second, and each still gets an answer that is no older than
 * he is. */
static void strangers_do_not_make_it_ask_more(void **state)
{
    (void)state;
    enum { STRANGERS = 1000 };
    static enum errc status[STRANGERS];
    assert_int_equal(key_read("KEY-NOBODY"), S3_ERROR_INVALID_ACCESS_KEY_ID);
    unsigned revisions = service.finds_asked;
    for (unsigned i = 0; i < STRANGERS; i++) {
        assert_int_equal(key_ask("KEY-NOBODY"), S3_ERROR_INVALID_ACCESS_KEY_ID);
        status[i] = ERRC_COUNT;
        users_directory_refresh(directory, on_refreshed, &status[i]);
        time_pass(2);
    }
    time_pass(200);
    for (unsigned i = 0; i < STRANGERS; i++) {
        assert_int_equal(status[i], ERRC_OK);
    }
    assert_in_range(service.finds_asked - revisions, 15, 25);
}

static void without_metadata_it_goes_by_what_it_knows(void **state)
{
    (void)state;
    user_put(false);
    assert_int_equal(refresh(), ERRC_OK);
    assert_int_equal(key_read("KEY-ANN"), S3_ERROR_NONE);
    service.fail = ERRC_UNAVAILABLE;
    assert_int_equal(refresh(), ERRC_UNAVAILABLE);
    assert_true(is_known("KEY-ANN"));
    service.fail = ERRC_OK;
}

static void a_change_while_it_reads_is_read_too(void **state)
{
    (void)state;
    user_put(false);
    changes = 3;
    assert_int_equal(refresh(), ERRC_OK);
    unsigned pages = service.pages_asked;
    assert_true(is_known("KEY-ANN"));
    assert_int_equal(refresh(), ERRC_OK);
    assert_int_equal(service.pages_asked, pages); /* it has the last revision */
    changes = UINT32_MAX;
    other_put();
    assert_int_equal(refresh(), ERRC_UNAVAILABLE); /* it ends */
    changes = 0;
}

static void the_index_comes_while_it_runs(void **state)
{
    (void)state;
    user_put(false);
    assert_int_equal(refresh(), ERRC_OK);
    identity_voter_index(&service);
    const unsigned pages = service.pages_asked;
    assert_int_equal(refresh(), ERRC_OK);
    assert_true(is_known("KEY-ANN"));
    user_put(true);
    assert_int_equal(refresh(), ERRC_OK);
    assert_int_equal(key_read("KEY-ANN"), S3_ERROR_INVALID_ACCESS_KEY_ID);
    assert_int_equal(service.pages_asked, pages);
}

/* ---- with an index ---- */

static void only_what_is_needed_is_read_and_stays(void **state)
{
    (void)state;
    user_put(false);
    other_put();
    time_pass(1000);
    assert_int_equal(users_directory_stats(directory).count, 0);
    assert_int_equal(key_read("KEY-ANN"), S3_ERROR_NONE);
    assert_int_equal(users_directory_stats(directory).count, 1);
    other_put();
    time_pass(1000);
    assert_true(is_known("KEY-ANN"));
    assert_int_equal(service.pages_asked, 0);
}

static void who_is_far_behind_forgets_everything(void **state)
{
    (void)state;
    user_put(false);
    assert_int_equal(key_read("KEY-ANN"), S3_ERROR_NONE);
    user_put(true);
    for (unsigned i = 0; i < 2 * META_IDENTITY_CHANGES_KEPT; i++) {
        other_put();
    }
    assert_int_equal(refresh(), ERRC_OK);
    assert_int_equal(key_read("KEY-ANN"), S3_ERROR_INVALID_ACCESS_KEY_ID);
}

/* A program of level 8 had sent its change before the level rose. */
static void a_change_without_terms_is_not_missed(void **state)
{
    (void)state;
    user_put(false);
    assert_int_equal(key_read("KEY-ANN"), S3_ERROR_NONE);
    service.age = VOTER_UNINDEXED;
    user_put(true);
    assert_int_equal(refresh(), ERRC_OK);
    assert_int_equal(key_ask("KEY-ANN"), S3_ERROR_INVALID_ACCESS_KEY_ID);
}

static void what_could_not_be_read_is_not_absent(void **state)
{
    (void)state;
    user_put(false);
    service.fail = ERRC_UNAVAILABLE;
    assert_int_equal(key_ask("KEY-ANN"), S3_ERROR_SLOW_DOWN);
    assert_int_equal(refresh(), ERRC_UNAVAILABLE);
    assert_int_equal(key_ask("KEY-ANN"), S3_ERROR_SLOW_DOWN);
    service.fail = ERRC_OK;
    assert_int_equal(key_read("KEY-ANN"), S3_ERROR_NONE);
}

static void more_keys_than_one_query_takes_are_read_in_one_look(void **state)
{
    (void)state;
    enum { USERS = META_IDENTITY_FIND_MAX + 44 };
    char name[16];
    identity_voter_put(&service, &(struct identity){ .kind = IDENTITY_GROUP, .name = slice_str("all") });
    for (unsigned i = 0; i < USERS; i++) {
        (void)snprintf(name, sizeof(name), "u%u", i);
        identity_voter_put(&service, &(struct identity){ .kind = IDENTITY_USER, .name = slice_str(name), .account = slice_str(ACCOUNT_ROOT),
                                                         .group_count = 1, .groups = { slice_str("all") }, .key_count = 1,
                                                         .keys = { { .access_key = slice_str(name), .secret_key = slice_str("s") } } });
        assert_int_equal(key_ask(name), S3_ERROR_SLOW_DOWN);
    }
    assert_int_equal(refresh(), ERRC_OK);
    for (unsigned i = 0; i < USERS; i++) {
        (void)snprintf(name, sizeof(name), "u%u", i);
        assert_true(is_known(name));
    }
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest always[] = {
        CASE(a_new_key_is_known_after_one_look),         CASE(a_disabled_user_ends_within_a_second),
        CASE(a_key_in_use_expires_to_the_millisecond),   CASE(what_it_knows_grows_old),
        CASE(what_has_not_changed_is_not_read_again),    CASE(strangers_do_not_make_it_ask_more),
        CASE(without_metadata_it_goes_by_what_it_knows),
    };
    const struct CMUnitTest unindexed[] = { CASE(a_change_while_it_reads_is_read_too), CASE(the_index_comes_while_it_runs) };
    const struct CMUnitTest indexed[] = {
        CASE(only_what_is_needed_is_read_and_stays),
        CASE(who_is_far_behind_forgets_everything),
        CASE(a_change_without_terms_is_not_missed),
        CASE(what_could_not_be_read_is_not_absent),
        CASE(more_keys_than_one_query_takes_are_read_in_one_look),
    };
    int failed = 0;
    for (age = VOTER_INDEXED; age <= VOTER_OLDER; age++) {
        failed += cmocka_run_group_tests(always, NULL, NULL);
        failed += age == VOTER_INDEXED ? cmocka_run_group_tests(indexed, NULL, NULL) : cmocka_run_group_tests(unindexed, NULL, NULL);
    }
    return failed;
}
