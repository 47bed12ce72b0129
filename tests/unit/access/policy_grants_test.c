/* No edit that is accepted lets a statement which it left unchanged allow the later holder of a name. */
#include "gateway/access/policy/policy_grants.h"
#include "tests/lib/machine_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define ROUNDS         3000
#define USERS          3
#define STATEMENTS_MAX 4
#define ACCOUNT        "111111111111"

static const char *const arns[USERS] = { "arn:aws:iam::" ACCOUNT ":user/ann", "arn:aws:iam::" ACCOUNT ":user/bob",
                                         "arn:aws:iam::" ACCOUNT ":user/cy" };

struct grant {
    unsigned sid, user, folder;
};

struct draft {
    struct grant grants[STATEMENTS_MAX];
    size_t count;
    struct enc text;
    struct policy *policy;
};

static const struct principal *holder_find(void *data, struct slice arn)
{
    const struct principal *users = data;
    for (size_t i = 0; i < USERS; i++) {
        if (slice_equal(users[i].arn, arn)) {
            return &users[i];
        }
    }
    return NULL;
}

static struct grant grant_draw(uint64_t *seed)
{
    const uint64_t bits = fixture_random(seed);
    return (struct grant){ (unsigned)(bits % 2), (unsigned)(bits / 2 % USERS), (unsigned)(bits / 2 / USERS % 2) };
}

/* Sids must be unique, so they are either absent or the statement's place. */
static void draft_parse(struct draft *draft, struct slice pins)
{
    enc_reset(&draft->text);
    enc_format(&draft->text, "{\"Statement\":[");
    for (size_t i = 0; i < draft->count; i++) {
        const struct grant *grant = &draft->grants[i];
        enc_format(&draft->text, "%s{", i > 0 ? "," : "");
        if (grant->sid > 0) {
            enc_format(&draft->text, "\"Sid\":\"S%zu\",", i);
        }
        enc_format(&draft->text,
                   "\"Effect\":\"Allow\",\"Principal\":{\"AWS\":\"%s\"},\"Action\":\"s3:GetObject\",\"Resource\":\"arn:aws:s3:::b/%u/*\"}",
                   arns[grant->user], grant->folder);
    }
    enc_format(&draft->text, "]}");
    policy_destroy(draft->policy);
    const struct policy_scope scope = { .kind = POLICY_BUCKET, .bucket = slice_str("b"), .pins = pins };
    assert_int_equal(policy_parse(enc_slice(&draft->text), &scope, &draft->policy, NULL), ERRC_OK);
}

static void draft_free(struct draft *draft)
{
    policy_destroy(draft->policy);
    enc_free(&draft->text);
}

/* Returns whether the edit was accepted. User 0 is replaced between the two saves. */
static bool round_run(uint64_t *seed)
{
    struct principal users[USERS];
    struct draft stored = { .count = 1 + fixture_random(seed) % STATEMENTS_MAX },
                 edited = { .count = 1 + fixture_random(seed) % STATEMENTS_MAX };
    struct enc stored_pins = ENC_INIT, pins = ENC_INIT;
    struct error e = ERROR_INIT;
    for (size_t i = 0; i < USERS; i++) {
        users[i] = (struct principal){
            .kind = PRINCIPAL_USER, .arn = slice_str(arns[i]), .user_id = slice_str("first"), .account.number = slice_str(ACCOUNT)
        };
    }
    for (size_t i = 0; i < STATEMENTS_MAX; i++) {
        stored.grants[i] = grant_draw(seed);
        edited.grants[i] = fixture_random(seed) % 2 == 0 ? stored.grants[i] : grant_draw(seed);
    }
    draft_parse(&stored, SLICE_EMPTY);
    policy_pins_write(stored.policy, holder_find, users, &stored_pins);
    draft_parse(&stored, enc_slice(&stored_pins));
    users[0].user_id = slice_str("second");

    draft_parse(&edited, SLICE_EMPTY);
    const struct policy_edit edit = { stored.policy, edited.policy, enc_slice(&stored.text), enc_slice(&edited.text),
                                      holder_find,   users,         slice_str(ACCOUNT) };
    const bool is_accepted = policy_pins_keep(&edit, &pins, &e) == ERRC_OK;
    policy_pins_write(edited.policy, holder_find, users, &pins);
    draft_parse(&edited, enc_slice(&pins));
    for (size_t i = 0; is_accepted && i < edited.count; i++) {
        const struct grant *grant = &edited.grants[i];
        const enum policy_mention mention = policy_statement_mentions(edited.policy, i, &users[grant->user]);
        if (grant->user != 0) {
            assert_int_equal(mention, POLICY_MENTION_LIVE);
        } else if (i < stored.count && memcmp(grant, &stored.grants[i], sizeof(*grant)) == 0) {
            assert_int_equal(mention, POLICY_MENTION_DEAD);
        }
    }
    draft_free(&stored);
    draft_free(&edited);
    enc_free(&stored_pins);
    enc_free(&pins);
    return is_accepted;
}

static void edits_revive_nothing_and_kill_nothing(void **state)
{
    uint64_t seed = 1;
    unsigned accepted = 0;
    (void)state;
    for (unsigned round = 0; round < ROUNDS; round++) {
        accepted += round_run(&seed) ? 1 : 0;
    }
    assert_in_range(accepted, ROUNDS / 2, ROUNDS - 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(edits_revive_nothing_and_kill_nothing) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
