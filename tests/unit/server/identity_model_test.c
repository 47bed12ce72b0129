/*
 * Goal: a set that is filled as it is asked, follows changes and is shrunk says of every key what the records say at its revision.
 * Method: seeded; users, groups and policies change in the real state machine, also between the queries of one reading, and in an array.
 */
#include "features/identity/store/users_read.h"
#include "gateway/access/identity_login.h"
#include "gateway/access/policy/policy.h"
#include "tests/lib/identity_voter.h"
#include "tests/lib/turn_env.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define SEEDS 6
#define STEPS 400
#define EACH 4 /* users, keys, groups, policies */
#define REVISIONS_MAX (4 * STEPS)

static const char *const names[EACH] = { "a", "b", "c", "d" };
static const char *const texts[] = { "{\"Statement\":{\"Effect\":\"Deny\",\"Action\":\"s3:*\",\"Resource\":\"*\"}}",
                                     "{\"Statement\":{\"Effect\":\"Allow\",\"Action\":\"s3:*\",\"Resource\":\"*\"}}" };

static struct model {
    struct { bool is, disabled; unsigned key, group; } users[EACH];
    struct { bool is; unsigned policy; } groups[EACH];
    struct { bool is, allows; } policies[EACH];
} history[REVISIONS_MAX]; /* by revision */

static struct credentials credentials = { .access_key = "ROOT", .secret_key = "root-secret", .cluster_secret = { 1, 2, 3 } };
static struct identity_voter voter;
static uint64_t chance;
static unsigned seen[4]; /* not known, refused, denied, allowed */

static unsigned below(unsigned n)
{
    return (unsigned)((fixture_random(&chance) >> 32) % n);
}

static unsigned owner_of(const struct model *model, unsigned key)
{
    unsigned user = 0;
    while (user < EACH && !(model->users[user].is && model->users[user].key == key)) {
        user++;
    }
    return user;
}

static void change(void)
{
    assert_true(voter.revision + 1 < REVISIONS_MAX);
    struct model *model = &history[voter.revision + 1];
    const unsigned at = below(EACH), other = below(EACH);
    const bool is = below(6) > 0, flag = below(4) > 0;
    struct identity record = { .kind = IDENTITY_USER + below(3), .name = slice_str(names[at]), .account = slice_str(ACCOUNT_ROOT) };
    *model = model[-1];
    if (record.kind == IDENTITY_USER) {
        unsigned key = below(EACH);
        model->users[at].is = false;
        while (owner_of(model, key) < EACH) {
            key = (key + 1) % EACH;
        }
        model->users[at].is = is;
        model->users[at].disabled = record.disabled = !flag;
        model->users[at].key = key;
        model->users[at].group = other;
        record.keys[record.key_count++] = (struct identity_key){ .access_key = slice_str(names[key]), .secret_key = record.name };
        record.groups[record.group_count++] = slice_str(names[other]);
    } else if (record.kind == IDENTITY_GROUP) {
        model->groups[at].is = is;
        model->groups[at].policy = other;
        record.attached[record.attached_count++] = slice_str(names[other]);
    } else {
        model->policies[at].is = is;
        model->policies[at].allows = flag;
        record.text = slice_str(texts[flag]);
    }
    if (is) {
        identity_voter_put(&voter, &record);
    } else {
        identity_voter_remove(&voter, record.kind, record.name);
    }
}

static void key_check(struct identity_set *set, unsigned key)
{
    const struct model *model = &history[identity_set_revision(set)];
    const uint64_t misses = identity_set_misses(set);
    struct identity_login login;
    const bool opens = identity_login_key(set, slice_str(names[key]), 0, &login) == LOGIN_OK;
    if (identity_set_misses(set) != misses) {
        assert_false(opens);
        seen[0]++;
        return;
    }
    const unsigned user = owner_of(model, key), group = model->users[user % EACH].group, policy = model->groups[group].policy;
    assert_int_equal(opens, user < EACH && !model->users[user].disabled && model->groups[group].is && model->policies[policy].is);
    seen[!opens ? 1 : model->policies[policy].allows ? 3 : 2]++;
    if (opens) {
        const struct policy_request request = { .action = slice_str("s3:GetObject"), .principal = login.principal };
        assert_true(slice_equal_str(login.secret_key, names[user]));
        assert_int_equal(policy_evaluate(login.principal->policies[0], &request).effect == POLICY_ALLOW, model->policies[policy].allows);
    }
}

static void on_answered(enum meta_query_type type)
{
    (void)type;
    if (below(8) == 0) {
        change();
    }
}

static void on_read(struct users_read *read)
{
    read->data = NULL;
}

static void seed_run(uint64_t seed)
{
    static struct turn_env env;
    struct metadata_client meta;
    uint8_t key[SEALED_BOX_KEY_BYTES];
    chance = seed * UINT64_C(0x9e3779b97f4a7c15);
    identity_record_key(&credentials, key);
    identity_voter_open(&voter, (enum identity_voter_age)(seed % 3), key);
    voter.answered = on_answered;
    turn_env_init(&env);
    metadata_client_init(&meta, &voter.channel, &env.env, 1000);
    struct principal *root = principal_root(slice_str(ACCOUNT_ROOT), slice_str(ACCOUNT_ROOT_NAME));
    struct identity_set *set = users_set_create(&credentials, root, NULL);
    for (unsigned i = 0; i < STEPS; i++) {
        const uint64_t before = voter.revision;
        struct users_read read = { .meta = &meta, .executor = &env.executor.executor, .credentials = &credentials, .set = set,
                                   .done = on_read, .data = &read };
        const unsigned what = below(20);
        if (what < 8) {
            change();
        } else if (what < 17) {
            voter.fail = what == 8 ? ERRC_IO : ERRC_OK;
            users_read_start(&read);
            (void)turn_env_drain(&env);
            assert_null(read.data);
            assert_true(read.status != ERRC_OK ? what == 8 || voter.age != VOTER_INDEXED : identity_set_revision(set) >= before);
        } else if (what == 17) {
            identity_set_shrink(set);
        } else if (what == 18 && i > STEPS / 4) {
            identity_voter_index(&voter);
        } else if (what == 19 && i > STEPS / 2 && voter.age == VOTER_INDEXED) { /* a change without terms ends the index */
            voter.age = VOTER_UNINDEXED;
            change();
        }
        key_check(set, below(EACH));
        key_check(set, below(EACH));
    }
    identity_set_advance(set, REVISIONS_MAX, NULL);
    identity_set_unwant(set);
    assert_int_equal(identity_set_bytes(set) + identity_set_count(set), 0);
    identity_set_destroy(set);
    principal_unref(root);
    metadata_client_done(&meta);
    turn_env_done(&env);
    identity_voter_close(&voter);
}

static void a_set_agrees_with_the_records_at_its_revision(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        print_message("seed %u\n", (unsigned)seed);
        seed_run(seed);
    }
    for (size_t i = 0; i < 4; i++) {
        assert_true(seen[i] > SEEDS * STEPS / 50);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(a_set_agrees_with_the_records_at_its_revision) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
