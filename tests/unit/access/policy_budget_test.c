/* Pattern matching against its definition, its cost, and the budget that all policies of one authorization share. */
#include "gateway/access/access_decide.h"
#include "gateway/access/key_access.h"
#include "gateway/access/policy/policy_pattern.h"
#include "tests/unit/access/policy_world.h"

#define ROUNDS         200000
#define CHARACTERS_MAX 8
#define KEY_BYTES      1000

static uint64_t draw(uint64_t *seed, uint64_t below)
{
    *seed = *seed * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (*seed >> 33) % below;
}

/* The last two are wildcards. */
static const char *const characters[] = { "a", "b", "A", "/", "\xc3\xa9", "\xe2\x82\xac", "\xfe", "\xff" };
enum { CHARACTER_ONE = 6, CHARACTER_MANY = 7 };

struct word {
    uint64_t characters[CHARACTERS_MAX];
    size_t count;
    char text[3 * CHARACTERS_MAX + 1];
};

static struct word word_draw(uint64_t *seed, bool is_pattern)
{
    struct word word = { .count = draw(seed, CHARACTERS_MAX + 1) };
    size_t len = 0;
    for (size_t i = 0; i < word.count; i++) {
        const bool is_wildcard = is_pattern && draw(seed, 2) == 0;
        word.characters[i] = is_wildcard ? CHARACTER_ONE + draw(seed, 2) : draw(seed, 1 + draw(seed, CHARACTER_ONE));
        len += (size_t)snprintf(word.text + len, sizeof(word.text) - len, "%s", characters[word.characters[i]]);
    }
    return word;
}

static bool matches_by_definition(const struct word *pattern, size_t p, const struct word *text, size_t t, bool any_case)
{
    if (p == pattern->count) {
        return t == text->count;
    }
    const uint64_t wanted = pattern->characters[p];
    if (wanted == CHARACTER_MANY) {
        return matches_by_definition(pattern, p + 1, text, t, any_case) ||
               (t < text->count && matches_by_definition(pattern, p, text, t + 1, any_case));
    }
    if (t == text->count) {
        return false;
    }
    const uint64_t found = text->characters[t];
    const bool fits = wanted == CHARACTER_ONE || wanted == found || (any_case && strcasecmp(characters[wanted], characters[found]) == 0);
    return fits && matches_by_definition(pattern, p + 1, text, t + 1, any_case);
}

static void matching_follows_its_definition(void **state)
{
    (void)state;
    uint64_t seed = 1;
    unsigned matched = 0;
    for (unsigned round = 0; round < ROUNDS; round++) {
        const struct word pattern = word_draw(&seed, true), text = word_draw(&seed, false);
        const bool any_case = round % 2 == 0, expected = matches_by_definition(&pattern, 0, &text, 0, any_case);
        size_t steps = 0;
        if (policy_text_matches(slice_str(pattern.text), slice_str(text.text), any_case, &steps) != expected) {
            fail_msg("round %u: '%s' and '%s'", round, pattern.text, text.text);
        }
        matched += expected;
    }
    assert_in_range(matched, ROUNDS / 50, ROUNDS / 2);
}

static void matching_is_linear(void **state)
{
    (void)state;
    static const struct {
        uint8_t filler;
        const char *end;
    } shapes[] = { { PATTERN_ONE, "b" }, { 'a', "b" }, { 'a', "b\xff" }, { PATTERN_MANY, "b" } };
    uint8_t text[KEY_BYTES], pattern[KEY_BYTES / 2];
    memset(text, 'a', sizeof(text));
    for (size_t i = 0; i < sizeof(shapes) / sizeof(shapes[0]); i++) {
        const size_t end_len = strlen(shapes[i].end);
        size_t steps = 0;
        memset(pattern, shapes[i].filler, sizeof(pattern));
        pattern[0] = PATTERN_MANY;
        for (size_t k = 0; k < end_len; k++) {
            pattern[sizeof(pattern) - end_len + k] = (uint8_t)shapes[i].end[k];
        }
        assert_false(policy_text_matches(slice_of(pattern, sizeof(pattern)), slice_of(text, sizeof(text)), false, &steps));
        assert_in_range(steps, 1, 2 * (sizeof(text) + sizeof(pattern)));
    }
}

/* A long part is cut from the text, with some characters replaced by `?`. It matches until one of its letters is changed. */
static void long_parts_with_wildcards_are_found_in_one_pass(void **state)
{
    (void)state;
    uint64_t seed = 2;
    for (unsigned round = 0; round < 2000; round++) {
        const uint64_t first = draw(&seed, 100), count = 1 + draw(&seed, 200),
                       changed = round % 2 == 0 ? UINT64_MAX : first + draw(&seed, count);
        struct enc text = ENC_INIT, pattern = ENC_INIT;
        size_t steps = 0;
        enc_u8(&pattern, PATTERN_MANY);
        for (uint64_t i = 0; i < 300; i++) {
            const char *character = characters[draw(&seed, CHARACTER_ONE)];
            enc_format(&text, "%s", character);
            if (i == changed) {
                enc_u8(&pattern, 'z');
            } else if (i >= first && i < first + count) {
                enc_format(&pattern, "%s", draw(&seed, 3) == 0 ? characters[CHARACTER_ONE] : character);
            }
        }
        enc_u8(&pattern, PATTERN_MANY);
        assert_int_equal(policy_text_matches(enc_slice(&pattern), enc_slice(&text), false, &steps), round % 2 == 0);
        assert_in_range(steps, 1, (pattern.len / 64 + 3) * text.len);
        enc_free(&text);
        enc_free(&pattern);
    }
}

/* It allows everything, after a Deny that costs an eighth of the budget for a long key and does not match. */
static struct policy *costly_policy(void)
{
    struct enc text = ENC_INIT;
    enc_format(&text, "{'Statement':[{'Effect':'Deny','Action':'*','Resource':[");
    for (unsigned i = 0; i < KEY_BYTES / 4; i++) {
        enc_format(&text, "'arn:*?x*',");
    }
    enc_format(&text, "'arn:*?x*']},{'Effect':'Allow','Action':'*','Resource':'*'}]}%c", '\0');
    struct policy *policy = parse_good((const char *)text.data, POLICY_IDENTITY);
    enc_free(&text);
    return policy;
}

static void all_policies_share_one_budget(void **state)
{
    (void)state;
    struct policy *policy = costly_policy();
    const struct policy *policies[100];
    for (size_t i = 0; i < sizeof(policies) / sizeof(policies[0]); i++) {
        policies[i] = policy;
    }
    char resource[KEY_BYTES] = "arn:aws:s3:::photos/";
    memset(resource + strlen(resource), 'a', sizeof(resource) - strlen(resource) - 1);
    struct principal user = alice;
    user.policies = policies;
    user.policy_count = 2;
    struct policy_budget budget = { 0 };
    struct policy_request request = {
        .action = slice_str("s3:GetObject"), .resource = slice_str(resource), .principal = &user, .value = keys_value, .data = ""
    };
    struct access_ground ground;
    assert_true(access_allows(&request, &ground));

    user.policy_count = sizeof(policies) / sizeof(policies[0]);
    assert_false(access_allows(&request, &ground));
    assert_string_equal(ground.why, POLICY_BUDGET_REFUSAL);
    assert_string_equal(key_access_refusal(&request, &(struct key_guard){ .account = user.account.number }), POLICY_BUDGET_REFUSAL);
    request.budget = &budget;
    assert_false(access_allows(&request, &ground));
    assert_in_range(budget.steps, POLICY_STEPS_MAX, POLICY_STEPS_MAX + 2 * KEY_BYTES);

    char limit[24];
    (void)snprintf(limit, sizeof(limit), " %d ", POLICY_STEPS_MAX);
    assert_non_null(strstr(POLICY_BUDGET_REFUSAL, limit));
    policy_destroy(policy);
}

/* Twenty policies of the largest size, each statement of which has to be looked at. */
static void large_ordinary_policies_stay_far_below_the_budget(void **state)
{
    (void)state;
    static const char *const statements[] = {
        "'Resource':'arn:aws:s3:::photos/*/team-7/*'",
        "'Resource':'arn:aws:s3:::photos/${aws:username}/*'",
        "'Resource':'*','Condition':{'StringEquals':{'aws:PrincipalTag/team':'seven'}}",
        "'Resource':'*','Condition':{'IpAddress':{'aws:SourceIp':'192.0.2.0/24'}}",
    };
    for (size_t i = 0; i < sizeof(statements) / sizeof(statements[0]); i++) {
        struct enc text = ENC_INIT;
        enc_format(&text, "{'Version':'2012-10-17','Statement':[");
        while (text.len < POLICY_TEXT_BYTES_MAX - 200) {
            enc_format(&text, "{'Effect':'Deny','Action':'s3:*',%s},", statements[i]);
        }
        enc_format(&text, "{'Effect':'Allow','Action':'*','Resource':'*'}]}%c", '\0');
        struct policy *policy = parse_good((const char *)text.data, POLICY_IDENTITY);
        struct policy_budget budget = { 0 };
        const struct policy_request request = {
            .action = slice_str("s3:GetObject"),
            .resource = slice_str("arn:aws:s3:::photos/tables/orders/data/00042-7.parquet"),
            .principal = &alice,
            .value = keys_value,
            .data = "aws:SourceIp=198.51.100.7;aws:PrincipalTag/team=six",
            .budget = &budget,
        };
        for (unsigned k = 0; k < 20; k++) {
            assert_int_equal(policy_evaluate(policy, &request).effect, POLICY_ALLOW);
        }
        assert_in_range(budget.steps, 1, POLICY_STEPS_MAX / 2);
        policy_destroy(policy);
        enc_free(&text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(matching_follows_its_definition),
        cmocka_unit_test(matching_is_linear),
        cmocka_unit_test(long_parts_with_wildcards_are_found_in_one_pass),
        cmocka_unit_test(all_policies_share_one_budget),
        cmocka_unit_test(large_ordinary_policies_stay_far_below_the_budget),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
