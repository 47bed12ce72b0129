#include "tools/cli/security/policy_reach.h"

#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_pages.h"
#include "tools/cli/terminal.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#define BUCKET_ARN "arn:aws:s3:::"

/* The answer, escaped for the terminal. NULL if the request fails. */
static json_t *answer_of(const struct command_call *call, const char *path, const char *name)
{
    struct error e = ERROR_INIT;
    json_t *raw = NULL;
    char *escaped = admin_escape(name), *target = mem_format("/admin/v1/%s%s", path, escaped);
    json_t *answer = admin_pages_join(&call->connection, target, &raw, &e) == ERRC_OK ? terminal_escaped(raw) : NULL;
    json_decref(raw);
    mem_free(target);
    mem_free(escaped);
    return answer;
}

/* In a policy, a single value can stand for a list. NULL after the last item. */
static const json_t *item_at(const json_t *list, size_t index)
{
    return json_is_array(list) || index > 0 ? json_array_get(list, index) : list;
}

static void patterns_add(const json_t *resources, json_t *patterns)
{
    for (size_t i = 0; item_at(resources, i) != NULL; i++) {
        const char *arn = json_string_value(item_at(resources, i));
        if (arn == NULL || strncmp(arn, BUCKET_ARN, strlen(BUCKET_ARN)) != 0) {
            continue;
        }
        const char *bucket = arn + strlen(BUCKET_ARN);
        const size_t len = strcspn(bucket, "/");
        if (strspn(bucket, "*") < len) { /* "*" names no bucket in particular */
            (void)json_array_append_new(patterns, json_stringn(bucket, len));
        }
    }
}

/* The bucket names, possibly with wildcards, in the policy's Allow statements. */
static json_t *patterns_of(const struct command_call *call, const char *policy)
{
    json_t *answer = answer_of(call, "policies/show?name=", policy), *patterns = json_array();
    const json_t *statements = json_object_get(json_object_get(answer, "policy"), "Statement");
    for (size_t i = 0; item_at(statements, i) != NULL; i++) {
        if (strcmp(format_text(item_at(statements, i), "Effect"), "Allow") == 0) {
            patterns_add(json_object_get(item_at(statements, i), "Resource"), patterns);
        }
    }
    json_decref(answer);
    return patterns;
}

static const json_t *foreign_bucket_find(const json_t *buckets, const json_t *patterns, const char *account)
{
    for (size_t i = 0; i < json_array_size(buckets); i++) {
        const json_t *bucket = json_array_get(buckets, i);
        for (size_t j = 0; j < json_array_size(patterns) && strcmp(format_text(bucket, "owner"), account) != 0; j++) {
            if (fnmatch(json_string_value(json_array_get(patterns, j)), format_text(bucket, "name"), FNM_NOESCAPE) == 0) {
                return bucket;
            }
        }
    }
    return NULL;
}

void policy_reach_warn(const struct command_call *call, const char *user, const char *policy)
{
    json_t *patterns = patterns_of(call, policy);
    json_t *record = json_array_size(patterns) > 0 ? answer_of(call, "users/show?name=", user) : NULL;
    json_t *account = record != NULL ? answer_of(call, "accounts/show?name=", format_text(record, "account")) : NULL;
    json_t *list = account != NULL ? answer_of(call, "buckets", "") : NULL;
    const json_t *bucket = foreign_bucket_find(json_object_get(list, "buckets"), patterns, format_text(account, "name"));
    if (bucket != NULL) {
        const char *owner = format_text(bucket, "owner");
        (void)fflush(stdout);
        (void)fprintf(stderr,
                      "cairn: warning: the policy %s names the bucket %s, which belongs to the account of %s.\n"
                      "%s is in a different account, and will be denied access unless the bucket's own policy or ACL allows it.\n"
                      "To put the user in that account, run 'cairn user delete %s' and create the user again with --account %s.\n",
                      policy, format_text(bucket, "name"), owner, user, user, owner);
    }
    json_decref(list);
    json_decref(account);
    json_decref(record);
    json_decref(patterns);
}
