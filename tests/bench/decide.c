/*
 * What one decision of access costs with policies at their limits: bench_decide. Exit status 1: a case that is expected to be
 * fast takes 20 microseconds or more.
 *
 * Each policy is filled with what does not fit the request, and allows it with its last statement: all of it is looked at. The time is
 * the thread's own, of the median round, with warm caches.
 */
#include "common/base/assert.h"
#include "gateway/access/access_decide.h"
#include "gateway/access/identity_record.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define ROUNDS 21
#define DECISIONS 20 /* of a round */
#define PROMISED_NS 20000
#define POLICIES_MAX ((1 + IDENTITY_GROUPS_MAX) * (IDENTITY_ATTACHED_MAX + IDENTITY_INLINE_MAX))
#define LAST_BYTES 260 /* one more item, and the last statement */

static const struct shape {
    const char *name;
    const char *before, *item, *after; /* behind the effect; the item has a number. `before` empty: each item is a statement */
    bool is_promised;
} shapes[] = {
    { "statements for other prefixes", "", "\"Action\":[\"s3:PutObject\",\"s3:GetObject\"],\"Resource\":\"arn:aws:s3:::lake/t%u/*\"", "", true },
    { "one list of resources", "\"Action\":\"s3:Get*\",\"Resource\":[", "\"arn:aws:s3:::lake/t%u/*\"", "]", true },
    { "one list of actions", "\"Resource\":\"arn:aws:s3:::lake/*\",\"Action\":[", "\"s3:GetObjectAcl\"", "]", true },
    { "resources with a variable", "\"Action\":\"s3:*\",\"Resource\":[", "\"arn:aws:s3:::lake/t%u/${aws:username}/*\"", "]", true },
    { "statements that a condition alone rules out", "",
      "\"Action\":\"s3:*\",\"Resource\":\"arn:aws:s3:::lake/*\",\"Condition\":{\"StringEquals\":{\"aws:PrincipalTag/team\":\"t%u\"}}", "", false },
    { "resources that differ behind a star", "\"Action\":\"s3:*\",\"Resource\":[", "\"arn:aws:s3:::lake/*/t%u/*\"", "]", false },
};

static struct policy *policy_make(const struct shape *shape, enum policy_kind kind, size_t bytes)
{
    const char *head =
        kind == POLICY_BUCKET ? "{\"Effect\":\"Allow\",\"Principal\":{\"AWS\":\"" ACCOUNT_ROOT "\"}," : "{\"Effect\":\"Allow\",";
    const bool is_list = *shape->before != '\0';
    const char *number = strstr(shape->item, "%u");
    struct enc text = ENC_INIT;
    struct policy *policy;
    enc_format(&text, "{\"Version\":\"2012-10-17\",\"Statement\":[%s%s", is_list ? head : "", shape->before);
    for (unsigned i = 0; text.len + LAST_BYTES + (is_list ? 0 : strlen(head)) < bytes; i++) {
        enc_format(&text, "%s%s", i > 0 ? "," : "", is_list ? "" : head);
        if (number != NULL) {
            enc_format(&text, "%.*s%u", (int)(number - shape->item), shape->item, i);
        }
        enc_format(&text, "%s%s", number != NULL ? number + 2 : shape->item, is_list ? "" : "}");
    }
    enc_format(&text, "%s%s,%s\"Action\":\"s3:GetObject\",\"Resource\":\"arn:aws:s3:::lake/*\"}]}", shape->after, is_list ? "}" : "", head);
    ASSERT(policy_parse(enc_slice(&text), &(struct policy_scope){ .kind = kind, .bucket = slice_str("lake") }, &policy, NULL) == ERRC_OK);
    enc_free(&text);
    return policy;
}

static uint64_t cpu_ns(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

static int time_order(const void *a, const void *b)
{
    return *(const uint64_t *)a < *(const uint64_t *)b ? -1 : *(const uint64_t *)a > *(const uint64_t *)b;
}

static uint64_t median_ns(const struct principal *principal, const struct bucket_access *bucket)
{
    const struct access_need need = { .action = "s3:GetObject", .on = ACCESS_ON_OBJECT };
    const struct access_question question = { .principal = principal, .bucket = bucket, .bucket_owner = principal->account.canonical_id,
                                              .resource = slice_str("arn:aws:s3:::lake/tables/orders/data/00042-7.parquet") };
    uint64_t rounds[ROUNDS];
    const char *why;
    for (size_t round = 0; round < ROUNDS; round++) {
        const uint64_t began_ns = cpu_ns();
        for (size_t i = 0; i < DECISIONS; i++) {
            ASSERT(access_decide(&question, &need, &why) == ACCESS_ALLOWED);
        }
        rounds[round] = (cpu_ns() - began_ns) / DECISIONS;
    }
    qsort(rounds, ROUNDS, sizeof(rounds[0]), time_order);
    return rounds[ROUNDS / 2];
}

/* So many managed policies and a boundary of that size; an inline policy and a session's of 2,048; a bucket's of 20 KB. */
static uint64_t measure(const struct shape *shape, size_t count, size_t bytes)
{
    static struct policy *all[POLICIES_MAX + 3];
    const struct policy *const *policies = (const struct policy *const *)all;
    const struct slice team = slice_str("data");
    const struct principal_key tag = { slice_str("aws:PrincipalTag/team"), &team, 1 };
    for (size_t i = 0; i < count + 3; i++) {
        all[i] = policy_make(shape, POLICY_IDENTITY, i == count || i == count + 2 ? 2048 : bytes);
    }
    const struct principal principal = {
        .kind = PRINCIPAL_USER,
        .name = slice_str("ann"),
        .arn = slice_str("arn:aws:iam::" ACCOUNT_ROOT ":user/ann"),
        .keys = &tag,
        .key_count = 1,
        .account = { .number = slice_str(ACCOUNT_ROOT), .canonical_id = slice_str("id") },
        .policies = policies,
        .policy_count = count + 1,
        .limits = { [PRINCIPAL_BOUNDARY] = { true, policies + count + 1, 1 },
                    [PRINCIPAL_SESSION_POLICY] = { true, policies + count + 2, 1 } },
    };
    const struct bucket_access bucket = { .policy = policy_make(shape, POLICY_BUCKET, POLICY_TEXT_BYTES_MAX) };
    const uint64_t ns = median_ns(&principal, &bucket);
    policy_destroy(bucket.policy);
    for (size_t i = 0; i < count + 3; i++) {
        policy_destroy(all[i]);
    }
    return ns;
}

int main(int count, char **words)
{
    bool is_kept = true;
    (void)words;
    printf("| policies are full of | at AWS's limits | 20 of 20 KB |%s\n", count > 1 ? " 330 of 20 KB |" : "");
    for (size_t i = 0; i < sizeof(shapes) / sizeof(shapes[0]); i++) {
        const uint64_t ns = measure(&shapes[i], 10, 6144);
        printf("| %s | %.1f us | %.0f us |", shapes[i].name, (double)ns / 1000,
               (double)measure(&shapes[i], IDENTITY_ATTACHED_MAX, POLICY_TEXT_BYTES_MAX) / 1000);
        if (count > 1) { /* any argument: a user in ten groups, all of them full */
            printf(" %.0f us |", (double)measure(&shapes[i], POLICIES_MAX, POLICY_TEXT_BYTES_MAX) / 1000);
        }
        printf("\n");
        is_kept = is_kept && (ns < PROMISED_NS || !shapes[i].is_promised);
    }
    return is_kept ? 0 : 1;
}
