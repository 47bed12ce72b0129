/* Who a key, an account or an address belongs to, and who is refused. */
#include "gateway/access/identity_login.h"
#include "gateway/access/policy/policy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define ANN_ACCOUNT "123456789012"
#define ALLOW "{\"Statement\":[{\"Effect\":\"Allow\",\"Action\":\"s3:*\",\"Resource\":\"*\"}]}"
#define EXPIRES_MS 5000

static const uint8_t key[SEALED_BOX_KEY_BYTES] = { 1 };
static const uint8_t nonce[SEALED_BOX_NONCE_BYTES] = { 2 };

static struct identity user(const char *name, const char *account, bool owns)
{
    return (struct identity){ .kind = IDENTITY_USER, .name = slice_str(name), .id = slice_str("AIDA"), .account = slice_str(account),
                              .owns_account = owns };
}

static void record_add(struct identity_set *set, const char *name, struct slice record)
{
    struct identity_entry *entry = identity_entry_open(slice_str(name), record, key);
    if (entry != NULL) {
        identity_set_add(set, entry, NULL);
    }
    identity_entry_unref(entry);
}

static void add(struct identity_set *set, const struct identity *identity)
{
    char name[IDENTITY_RECORD_NAME_BYTES];
    struct enc record = ENC_INIT;
    identity_record_name(identity->kind, identity->name, name);
    assert_int_equal(identity_record_seal(identity, key, nonce, &record), ERRC_OK);
    record_add(set, name, enc_slice(&record));
    enc_free(&record);
}

static struct identity_set *set_create(void)
{
    struct principal *root = principal_root(slice_str(ACCOUNT_ROOT), slice_str(ACCOUNT_ROOT_NAME));
    struct identity_set *set = identity_set_create(&(struct identity_set_config){ .root = root });
    principal_unref(root);
    identity_set_advance(set, 7, NULL);
    return set;
}

/* Gives a reference. */
static bool login_opens(struct identity_set *set, struct slice access_key, uint64_t wall_ms, struct identity_login *ret)
{
    return identity_login_key(set, access_key, wall_ms, ret) == LOGIN_OK && principal_ref(ret->principal) != NULL;
}

/* Ann has an account, Bob is in hers, Carl in root's; Dan is disabled, Eve has a policy that is gone. */
static struct identity_set *set_make(void)
{
    struct identity_set *set = set_create();
    struct identity ann = user("Ann", ANN_ACCOUNT, true), bob = user("bob", ANN_ACCOUNT, false), carl = user("carl", ACCOUNT_ROOT, false);
    struct identity dan = user("dan", "222222222222", true), eve = user("eve", "333333333333", true);
    const struct identity devs = { .kind = IDENTITY_GROUP, .name = slice_str("devs"), .attached_count = 1,
                                   .attached = { slice_str("own") } };
    const struct identity own = { .kind = IDENTITY_POLICY, .name = slice_str("own"), .text = slice_str(ALLOW) };
    ann.display_name = slice_str("Ann A");
    ann.email = slice_str("Ann@Example.com");
    ann.key_count = 3;
    ann.keys[0] = (struct identity_key){ .access_key = slice_str("KEY-ANN"), .secret_key = slice_str("secret-ann") };
    ann.keys[1] = (struct identity_key){ .access_key = slice_str("KEY-OFF"), .secret_key = slice_str("secret"), .disabled = true };
    ann.keys[2] = (struct identity_key){ .access_key = slice_str("KEY-ENDS"), .secret_key = slice_str("secret"), .expires_ms = EXPIRES_MS };
    bob.key_count = 1;
    bob.keys[0] = (struct identity_key){ .access_key = slice_str("KEY-BOB"), .secret_key = slice_str("secret-bob") };
    bob.group_count = 1;
    bob.groups[0] = slice_str("devs");
    bob.attached_count = 1;
    bob.attached[0] = slice_str("readonly");
    bob.inline_count = 1;
    bob.inlines[0] = (struct identity_document){ .name = slice_str("mine"), .text = slice_str(ALLOW) };
    carl.key_count = 1;
    carl.keys[0] = (struct identity_key){ .access_key = slice_str("KEY-CARL"), .secret_key = slice_str("secret") };
    dan.disabled = true;
    dan.key_count = 1;
    dan.keys[0] = (struct identity_key){ .access_key = slice_str("KEY-DAN"), .secret_key = slice_str("secret") };
    eve.key_count = 1;
    eve.keys[0] = (struct identity_key){ .access_key = slice_str("KEY-EVE"), .secret_key = slice_str("secret") };
    eve.attached_count = 1;
    eve.attached[0] = slice_str("gone");
    const struct identity *const all[] = { &eve, &bob, &own, &ann, &devs, &dan, &carl };
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
        add(set, all[i]);
    }
    identity_set_make_whole(set);
    return set;
}

static void keys_open_where_nothing_stands_against_them(void **state)
{
    (void)state;
    static const struct {
        const char *access_key;
        uint64_t now_ms;
        const char *secret; /* NULL: refused */
    } rows[] = {
        { "KEY-ANN", 0, "secret-ann" }, { "KEY-BOB", 0, "secret-bob" }, { "KEY-AN", 0, NULL }, { "key-ann", 0, NULL }, { "", 0, NULL },
        { "KEY-OFF", 0, NULL }, { "KEY-DAN", 0, NULL }, { "KEY-EVE", 0, NULL }, { "KEY-ENDS", EXPIRES_MS - 1, "secret" },
        { "KEY-ENDS", EXPIRES_MS, NULL }, { "KEY-ENDS", UINT64_MAX, NULL },
    };
    struct identity_set *set = set_make();
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct identity_login login;
        bool opens = login_opens(set, slice_str(rows[i].access_key), rows[i].now_ms, &login);
        assert_int_equal(opens, rows[i].secret != NULL);
        if (opens) {
            assert_true(slice_equal_str(login.secret_key, rows[i].secret));
            principal_unref(login.principal);
        }
    }
    identity_set_destroy(set);
}

static void users_of_one_account_share_its_names(void **state)
{
    (void)state;
    struct identity_set *set = set_make();
    struct identity_login ann, bob, carl;
    assert_true(login_opens(set, slice_str("KEY-ANN"), 0, &ann));
    assert_true(login_opens(set, slice_str("KEY-BOB"), 0, &bob));
    assert_true(login_opens(set, slice_str("KEY-CARL"), 0, &carl));
    assert_true(slice_equal(ann.principal->account.canonical_id, bob.principal->account.canonical_id));
    assert_false(slice_equal(ann.principal->account.canonical_id, carl.principal->account.canonical_id));
    assert_int_equal(ann.principal->account.canonical_id.len, CANONICAL_ID_BYTES);
    assert_true(slice_equal_str(bob.principal->account.display_name, "Ann A"));
    assert_true(slice_equal_str(carl.principal->account.display_name, ACCOUNT_ROOT_NAME));
    assert_int_equal(carl.principal->kind, PRINCIPAL_USER);
    assert_true(slice_equal_str(bob.principal->name, "bob"));
    assert_true(slice_equal_str(bob.principal->arn, "arn:aws:iam::" ANN_ACCOUNT ":user/bob"));
    principal_unref(ann.principal);
    principal_unref(bob.principal);
    principal_unref(carl.principal);
    identity_set_destroy(set);
}

static void accounts_are_found_by_each_of_their_names(void **state)
{
    (void)state;
    char canonical_id[CANONICAL_ID_BYTES + 1], root_id[CANONICAL_ID_BYTES + 1];
    struct identity_set *set = set_make();
    account_canonical_id(slice_str(ANN_ACCOUNT), canonical_id);
    account_canonical_id(slice_str(ACCOUNT_ROOT), root_id);
    struct principal *found = identity_account(set, ACCOUNT_BY_CANONICAL_ID, slice_str(canonical_id));
    assert_true(slice_equal_str(found->name, "Ann"));
    found = identity_account(set, ACCOUNT_BY_EMAIL, slice_str("aNN@example.COM"));
    assert_true(slice_equal_str(found->name, "Ann"));
    found = identity_account(set, ACCOUNT_BY_CANONICAL_ID, slice_str(root_id));
    assert_int_equal(found->kind, PRINCIPAL_ROOT);
    assert_null(identity_account(set, ACCOUNT_BY_CANONICAL_ID, slice_str("Ann")));
    assert_null(identity_account(set, ACCOUNT_BY_EMAIL, SLICE_EMPTY));
    static const struct {
        const char *name;
        bool exists;
    } rows[] = {
        { "arn:aws:iam::" ANN_ACCOUNT ":user/bob", true }, { "arn:aws:iam::" ANN_ACCOUNT ":user/carl", false },
        { "arn:aws:iam:::user/bob", true }, { "arn:aws:iam:::user/BOB", false }, { "arn:aws:iam:::user/zoe", false },
        { ANN_ACCOUNT, true }, { "999999999999", false }, { "bob", false }, { "", false },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_int_equal(identity_account(set, ACCOUNT_BY_PRINCIPAL, slice_str(rows[i].name)) != NULL, rows[i].exists);
    }
    assert_non_null(identity_account(set, ACCOUNT_BY_PRINCIPAL, slice_str(canonical_id)));
    assert_non_null(identity_account(set, ACCOUNT_BY_PRINCIPAL, slice_str(root_id)));
    identity_set_destroy(set);
}

static void policies_come_from_the_user_and_the_groups(void **state)
{
    (void)state;
    struct identity_set *set = set_make();
    struct identity_login ann, bob;
    assert_true(login_opens(set, slice_str("KEY-ANN"), 0, &ann));
    assert_true(login_opens(set, slice_str("KEY-BOB"), 0, &bob));
    assert_int_equal(ann.principal->policy_count, 0);
    assert_int_equal(bob.principal->policy_count, 3); /* mine, readonly, own */
    principal_unref(ann.principal);
    identity_set_destroy(set);
    const struct policy_request request = { .action = slice_str("s3:PutObject"), .resource = slice_str("arn:aws:s3:::b/k"),
                                            .principal = bob.principal };
    assert_int_equal(policy_evaluate(bob.principal->policies[0], &request).effect, POLICY_ALLOW); /* outlives the set */
    principal_unref(bob.principal);
}

/* What a damaged policy forbade is not known: nobody who has it is let in, by the group neither. */
static void a_damaged_policy_refuses_those_who_have_it(void **state)
{
    (void)state;
    struct identity_set *set = set_create();
    struct identity bob = user("bob", ANN_ACCOUNT, true), ann = user("ann", "222222222222", true);
    const struct identity devs = { .kind = IDENTITY_GROUP, .name = slice_str("devs"), .attached_count = 1,
                                   .attached = { slice_str("own") } };
    struct identity_login login;
    bob.group_count = 1;
    bob.groups[0] = slice_str("devs");
    bob.key_count = 1;
    bob.keys[0] = (struct identity_key){ .access_key = slice_str("KEY-BOB"), .secret_key = slice_str("secret") };
    ann.key_count = 1;
    ann.keys[0] = (struct identity_key){ .access_key = slice_str("KEY-ANN"), .secret_key = slice_str("secret") };
    add(set, &bob);
    add(set, &ann);
    add(set, &devs);
    record_add(set, "policy/own", slice_str("thirty bytes that nobody sealed"));
    record_add(set, "robot/of-a-newer-program", slice_str("thirty bytes that nobody sealed"));
    identity_set_make_whole(set);
    assert_false(login_opens(set, slice_str("KEY-BOB"), 0, &login));
    assert_true(login_opens(set, slice_str("KEY-ANN"), 0, &login));
    principal_unref(login.principal);
    assert_int_equal(identity_set_find(set, IDENTITY_POLICY, slice_str("own"))->damage, ERRC_CORRUPT);
    assert_true(identity_is_refused(set, identity_set_find(set, IDENTITY_USER, slice_str("BOB"))));
    assert_int_equal(identity_set_revision(set), 7);
    identity_set_destroy(set);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_open_where_nothing_stands_against_them),
        cmocka_unit_test(users_of_one_account_share_its_names),
        cmocka_unit_test(accounts_are_found_by_each_of_their_names),
        cmocka_unit_test(policies_come_from_the_user_and_the_groups),
        cmocka_unit_test(a_damaged_policy_refuses_those_who_have_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
