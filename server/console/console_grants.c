/* Finds the statements of bucket policies that name a user or role, so that its page can show where its rights come from. */
#include "features/identity/store/users_change.h"
#include "gateway/access/identity_login.h"
#include "gateway/access/policy/policy_grants.h"
#include "server/console/bucket_view.h"
#include "server/console/console_actions.h"

#define GRANTS_MAX      1000
#define OPERATOR_ACTION "cairn:IdentityRead"

struct grant_search {
    const struct principal *grantee;
    bool is_operator; /* who may read the access report, which names the statements of all buckets */
    json_t *grants;
    bool is_truncated;
};

static bool may_read_policy(const struct grant_search *search, const struct bucket_view *view)
{
    return search->is_operator ? !bucket_view_denies(view, "s3:GetBucketPolicy") : bucket_view_allows(view, "s3:GetBucketPolicy");
}

static bool bucket_search(void *data, const struct bucket_view *view)
{
    struct grant_search *search = data;
    if (view->access->policy == NULL || !may_read_policy(search, view)) {
        return true;
    }
    json_auto_t *document = json_loadb((const char *)view->policy_text.data, view->policy_text.len, 0, NULL);
    json_t *member = json_object_get(document, "Statement");
    json_auto_t *statements = json_is_array(member) ? json_incref(member) : json_pack("[O]", member);
    for (size_t i = 0; i < json_array_size(statements); i++) {
        const enum policy_mention mention = policy_statement_mentions(view->access->policy, i, search->grantee);
        if (mention == POLICY_MENTION_NONE) {
            continue;
        }
        if (json_array_size(search->grants) == GRANTS_MAX) {
            search->is_truncated = true;
            return false;
        }
        (void)json_array_append_new(search->grants,
                                    json_pack("{s:o,s:O,s:b}", "bucket", identity_text_json(view->bucket->name), "statement",
                                              json_array_get(statements, i), "dead", mention == POLICY_MENTION_DEAD));
    }
    return true;
}

bool console_bucket_grants_list(struct query_call *call, struct identity_set *set)
{
    const char *arn;
    if (!query_arn(call, "Arn", &arn)) {
        return false;
    }
    const struct principal *caller = call->principal, *grantee = identity_account(set, ACCOUNT_BY_PRINCIPAL, slice_str(arn));
    const char *action = strstr(arn, ":role/") != NULL ? "iam:GetRole" : "iam:GetUser";
    const bool is_operator = console_may_operate(call, caller, OPERATOR_ACTION);
    const bool is_colleague = grantee != NULL && slice_equal(grantee->account.number, caller->account.number) &&
                              session_acts_as_key(caller->session) && console_allows(call, caller, action, slice_str(arn));
    if ((!is_operator && !is_colleague) || console_denies(call, call->principal, action, slice_str(arn)) ||
        console_denies(call, call->principal, OPERATOR_ACTION, slice_str("*"))) {
        return query_deny(call, action, slice_str(arn), NULL);
    }
    if (grantee == NULL) {
        return query_fail(call, 404, "NoSuchEntity", "There is no user or role with this ARN.");
    }
    json_auto_t *grants = json_array();
    struct grant_search search = { .grantee = grantee, .is_operator = is_operator, .grants = grants };
    const struct bucket_visitor visitor = {
        .owner = is_operator ? SLICE_EMPTY : caller->account.canonical_id, .needs_policy = true, .visit = bucket_search, .data = &search
    };
    return bucket_view_walk(call, &visitor) &&
           console_answer(call, json_pack("{s:O,s:b}", "grants", grants, "truncated", search.is_truncated));
}
