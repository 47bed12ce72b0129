/* policy_world - what the tests of policies share: principals, condition keys in a table, one call that parses. */
#ifndef TESTS_UNIT_ACCESS_POLICY_WORLD_H
#define TESTS_UNIT_ACCESS_POLICY_WORLD_H

#include "gateway/access/policy/policy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <strings.h>

#include <cmocka.h>

#define ALICE_CANONICAL "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define BOB_CANONICAL "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define S(text) { (const uint8_t *)(text), sizeof(text) - 1 }

static const struct principal alice = {
    .kind = PRINCIPAL_USER, .name = S("alice"), .user_id = S("AIDAALICE"), .arn = S("arn:aws:iam::111111111111:user/alice"),
    .account = { .number = S("111111111111"), .canonical_id = S(ALICE_CANONICAL) },
};
static const struct principal bob = {
    .kind = PRINCIPAL_USER, .name = S("bob"), .user_id = S("AIDABOB"), .arn = S("arn:aws:iam::222222222222:user/bob"),
    .account = { .number = S("222222222222"), .canonical_id = S(BOB_CANONICAL) },
};
static const struct principal root = {
    .kind = PRINCIPAL_ROOT, .user_id = S("111111111111"), .arn = S("arn:aws:iam::111111111111:root"),
    .account = { .number = S("111111111111"), .canonical_id = S(ALICE_CANONICAL) },
};
static const struct principal nobody = { .kind = PRINCIPAL_ANONYMOUS };

/* "key=value|value;key=value": what a request has. */
static inline bool keys_value(void *data, struct slice key, struct policy_values *ret)
{
    static struct slice items[16];
    const char *at = data;
    *ret = (struct policy_values){ items, 0 };
    while (*at != '\0') {
        size_t entry = strcspn(at, ";");
        size_t name = strcspn(at, "=");
        if (name == key.len && strncasecmp(at, (const char *)key.data, name) == 0) {
            const char *value = at + name + 1;
            for (size_t len = 0; value <= at + entry; value += len + 1) {
                len = strcspn(value, "|;");
                items[ret->count++] = slice_of(value, len);
            }
            return true;
        }
        at += entry + (at[entry] == ';');
    }
    return false;
}

static inline bool exists_here(void *data, struct slice name)
{
    (void)data;
    const char *const names[] = { "111111111111", "222222222222", ALICE_CANONICAL, "arn:aws:iam::111111111111:user/alice",
                                  "arn:aws:iam::222222222222:user/bob", "arn:aws:iam:::user/bob" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (slice_equal_str(name, names[i])) {
            return true;
        }
    }
    return false;
}

/* Single quotes stand for double ones, and backquotes for single ones. */
static inline enum errc parse_scoped(const char *text, enum policy_kind kind, bool is_new, struct policy **ret, struct error *error)
{
    char *json = test_malloc(strlen(text) + 1);
    for (size_t i = 0; i <= strlen(text); i++) {
        json[i] = (char)(text[i] == '\'' ? '"' : text[i] == '`' ? '\'' : text[i]);
    }
    struct policy_scope scope = { .kind = kind, .principal_exists = exists_here, .is_new = is_new };
    scope.bucket = kind == POLICY_BUCKET ? slice_str("photos") : SLICE_EMPTY;
    enum errc rc = policy_parse(slice_str(json), &scope, ret, error);
    test_free(json);
    return rc;
}

static inline enum errc parse_quoted(const char *text, enum policy_kind kind, struct policy **ret, struct error *error)
{
    return parse_scoped(text, kind, false, ret, error);
}

static inline struct policy *parse_good(const char *text, enum policy_kind kind)
{
    struct policy *policy = NULL;
    struct error error = ERROR_INIT;
    if (parse_quoted(text, kind, &policy, &error) != ERRC_OK) {
        fail_msg("%s: %s", text, error.text);
    }
    return policy;
}

static inline struct policy_decision decide(const struct policy *policy, const struct principal *principal, const char *action,
                                            const char *resource, const char *keys)
{
    return policy_evaluate(policy, &(struct policy_request){ .action = slice_str(action), .resource = slice_str(resource),
                                                             .principal = principal, .value = keys_value, .data = (void *)keys });
}

#endif
