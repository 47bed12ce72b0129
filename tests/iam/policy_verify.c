/*
 * policy_verify - answers what our engine says about policies and requests that policy_differential.py made.
 *
 * A line KIND TAB policy gives a policy for the lines that follow, and is answered with "ok" or the message of its refusal: I and J the
 * principal's own (J was given through IAM), L a boundary, K a key's, S a session's, B the bucket's, T a role's trust. "C" clears them all.
 * A line "R" TAB action TAB resource TAB principal TAB key=value TAB ... is a request of one of the principals below to the last policy,
 * answered with N, A or D and the number of the statement that decided. With "Q" all policies decide: Y or N. Bucket and role are of the
 * first account.
 */
#include "gateway/access/access_decide.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define FIELDS_MAX 64
#define LINE_BYTES 65536
#define S(text) { (const uint8_t *)(text), sizeof(text) - 1 }
#define A16 "aaaaaaaaaaaaaaaa"
#define B16 "bbbbbbbbbbbbbbbb"

#define KINDS "IJLKSBT"

enum kind { OWN, OWN_OF_IAM, BOUNDARY, OF_KEY, OF_SESSION, OF_BUCKET, TRUST, KIND_COUNT };

static struct policy *policies[KIND_COUNT];
static const struct slice team[] = { S("ab") }, groups[] = { S("a"), S("a/b") };
static const struct principal_key session_keys[] = { { S("aws:PrincipalTag/team"), team, 1 }, { S("jwt:groups"), groups, 2 } };

static const struct principal principals[] = {
    { .kind = PRINCIPAL_ANONYMOUS },
    { .kind = PRINCIPAL_ROOT, .user_id = S("111111111111"), .arn = S("arn:aws:iam::111111111111:root"),
      .account = { .number = S("111111111111"), .canonical_id = S(A16 A16 A16 A16) } },
    { .kind = PRINCIPAL_USER, .name = S("ab"), .user_id = S("AIDAAB"), .arn = S("arn:aws:iam::111111111111:user/ab"),
      .account = { .number = S("111111111111"), .canonical_id = S(A16 A16 A16 A16) } },
    { .kind = PRINCIPAL_USER, .name = S("b"), .user_id = S("AIDAB"), .arn = S("arn:aws:iam::222222222222:user/b"),
      .account = { .number = S("222222222222"), .canonical_id = S(B16 B16 B16 B16) } },
    { .kind = PRINCIPAL_ROLE, .user_id = S("AROA:s"), .arn = S("arn:aws:sts::111111111111:assumed-role/r/s"), .keys = session_keys,
      .key_count = 2, .role_arn = S("arn:aws:iam::111111111111:role/r"),
      .account = { .number = S("111111111111"), .canonical_id = S(A16 A16 A16 A16) } },
    { .kind = PRINCIPAL_ROLE, .user_id = S("AROB:s"), .arn = S("arn:aws:sts::222222222222:assumed-role/r/s"),
      .role_arn = S("arn:aws:iam::222222222222:role/r"), .account = { .number = S("222222222222"), .canonical_id = S(B16 B16 B16 B16) } },
    { .kind = PRINCIPAL_FEDERATED, .name = S("b"), .user_id = S("111111111111:b"), .arn = S("arn:aws:sts::111111111111:federated-user/b"),
      .keys = session_keys, .key_count = 2, .account = { .number = S("111111111111"), .canonical_id = S(A16 A16 A16 A16) } },
};

struct fields {
    struct slice items[FIELDS_MAX];
    size_t count;
};

static struct fields split(struct slice line)
{
    struct fields fields = { .count = 0 };
    while (fields.count < FIELDS_MAX) {
        const uint8_t *tab = line.len > 0 ? memchr(line.data, '\t', line.len) : NULL;
        fields.items[fields.count++] = slice_of(line.data, tab == NULL ? line.len : (size_t)(tab - line.data));
        if (tab == NULL) {
            break;
        }
        line = slice_skip(line, (size_t)(tab - line.data) + 1);
    }
    return fields;
}

/* Fields from the fifth on are key=value; a key with several values comes several times. */
static bool find_values(void *data, struct slice key, struct policy_values *ret)
{
    static struct slice found[64][FIELDS_MAX]; /* what was given out stays until the evaluation ends */
    static size_t turn;
    struct slice *values = found[turn++ % 64];
    const struct fields *fields = data;
    *ret = (struct policy_values){ values, 0 };
    for (size_t i = 4; i < fields->count; i++) {
        struct slice field = fields->items[i];
        bool is_it = field.len > key.len && strncasecmp((const char *)field.data, (const char *)key.data, key.len) == 0;
        if (is_it && field.data[key.len] == '=') {
            values[ret->count++] = slice_skip(field, key.len + 1);
        }
    }
    return ret->count > 0;
}

/* Root and the anonymous one have no policies. */
static bool all_allow(struct policy_request request)
{
    const struct policy *all[KIND_COUNT], *own[2];
    struct principal principal = *request.principal;
    const bool has_policies = principal.kind != PRINCIPAL_ROOT && principal.kind != PRINCIPAL_ANONYMOUS;
    const char *why;
    for (size_t kind = OWN; kind <= OF_SESSION && has_policies; kind++) {
        all[kind] = policies[kind];
        if (all[kind] != NULL && kind < BOUNDARY) {
            own[principal.policy_count++] = all[kind];
        } else if (all[kind] != NULL) {
            principal.limits[kind - BOUNDARY] = (struct principal_limit){ true, &all[kind], 1 };
        }
    }
    principal.policies = own;
    request.principal = &principal;
    if (slice_equal_str(request.action, "sts:AssumeRole")) {
        return policies[TRUST] != NULL && access_trusts(&request, policies[TRUST], principals[1].account.number);
    }
    if (!slice_starts(request.action, slice_str("s3:"))) {
        return access_allows(&request, NULL);
    }
    char action[64];
    (void)snprintf(action, sizeof(action), "%.*s", (int)request.action.len, (const char *)request.action.data);
    const struct bucket_access bucket = { .policy = policies[OF_BUCKET], .ownership = OWNERSHIP_BUCKET_OWNER_ENFORCED };
    const struct access_question question = { .principal = &principal,
                                              .resource = request.resource,
                                              .bucket = &bucket,
                                              .value = request.value,
                                              .bucket_owner = principals[1].account.canonical_id,
                                              .data = request.data };
    return access_decide(&question, &(struct access_need){ .action = action, .on = ACCESS_ON_BUCKET }, &why) == ACCESS_ALLOWED;
}

static void answer_request(const struct policy *policy, struct fields *fields)
{
    size_t who = (size_t)(fields->items[3].data[0] - '0');
    struct policy_request request = { .action = fields->items[1], .resource = fields->items[2], .principal = &principals[who],
                                      .value = find_values, .data = fields };
    if (policy == NULL) {
        printf("%c\n", all_allow(request) ? 'Y' : 'N');
        return;
    }
    struct policy_decision decision = policy_evaluate(policy, &request);
    printf("%c%zu\n", "NAD"[decision.effect], decision.statement);
}

static struct policy *answer_policy(enum kind kind, struct slice text)
{
    const struct policy_scope scope = { .kind = kind == OF_BUCKET ? POLICY_BUCKET : kind == TRUST ? POLICY_TRUST : POLICY_IDENTITY,
                                        .bucket = slice_str(kind == OF_BUCKET ? "pics" : ""), .star_is_iam = kind == OWN_OF_IAM };
    struct error error = ERROR_INIT;
    policy_destroy(policies[kind]);
    policies[kind] = NULL;
    enum errc rc = policy_parse(text, &scope, &policies[kind], &error);
    printf("%s\n", rc == ERRC_OK ? "ok" : error.text);
    return policies[kind];
}

static void policies_clear(void)
{
    for (size_t kind = 0; kind < KIND_COUNT; kind++) {
        policy_destroy(policies[kind]);
        policies[kind] = NULL;
    }
}

int main(void)
{
    static char line[LINE_BYTES];
    const struct policy *last = NULL;
    while (fgets(line, sizeof(line), stdin) != NULL) {
        struct slice text = slice_of(line, strcspn(line, "\n"));
        struct fields fields = split(text);
        if (line[0] == 'R' || line[0] == 'Q') {
            answer_request(line[0] == 'R' ? last : NULL, &fields);
        } else if (line[0] == 'C') {
            policies_clear();
        } else {
            last = answer_policy((enum kind)strcspn(KINDS, (char[]){ line[0], '\0' }), slice_skip(text, 2));
        }
    }
    policies_clear();
    return 0;
}
